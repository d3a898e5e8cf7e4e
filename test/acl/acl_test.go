// Package acl tests that the rights in docs/connect.md are sufficient and necessary.
package acl

import (
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

const (
	namespace, name = "my-namespace", "my-controller" // as in the guide
	leaseKey        = "{my-namespace/my-controller}:lease"
	counterKey      = "{my-namespace/my-controller}:epoch"
	user            = "elector"
	retryPeriod     = 200 * time.Millisecond
	page            = "../../docs/connect.md"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// documented returns the rules of the user in docs/connect.md.
func documented(t *testing.T) []string { return rulesOf(t, 0) }

// verifying returns the additional rules for Verify and RestartGuard.
func verifying(t *testing.T) []string { return rulesOf(t, 2) }

func rulesOf(t *testing.T, line int) []string {
	t.Helper()
	guide, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	lines := regexp.MustCompile(`(?m)^ACL SETUSER `+user+` (.*)$`).FindAllSubmatch(guide, -1)
	if len(lines) != 5 {
		t.Fatalf("docs/connect.md shows %d times ACL SETUSER, want 5", len(lines))
	}
	return strings.Fields(string(lines[line][1]))
}

// server is a Redis whose default user is off.
type server struct {
	addr  string
	admin *redis.Client
}

func newServer(t *testing.T, rules []string, opts ...redistest.Option) *server {
	t.Helper()
	return restrict(t, redistest.Start(t, opts...), rules)
}

// restrict replaces the default user of s by an admin and a user with the rules.
func restrict(t *testing.T, s *redistest.Server, rules []string) *server {
	t.Helper()
	ctx := t.Context()
	if err := s.Client().ACLSetUser(ctx, "admin", "on", ">admin", "allkeys", "allchannels", "allcommands").Err(); err != nil {
		t.Fatal(err)
	}
	admin := connect(t, s.Addr(), "admin", "admin")
	if err := admin.ACLSetUser(ctx, user, rules...).Err(); err != nil {
		t.Fatal(err)
	}
	if err := admin.ACLSetUser(ctx, "default", "off").Err(); err != nil {
		t.Fatal(err)
	}
	return &server{s.Addr(), admin}
}

func connect(t *testing.T, addr, user, password string) *redis.Client {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: addr, Username: user, Password: password})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// manager returns a Manager that uses this user.
func (s *server) manager(t *testing.T, cfg ...redlock.Config) *redlock.Manager {
	t.Helper()
	if len(cfg) == 0 {
		cfg = []redlock.Config{{OperationTimeout: redistest.OperationTimeout}}
	}
	m, err := redlock.NewSingle(connect(t, s.addr, user, "PASSWORD"), cfg...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

// refused returns the commands that the server has refused to the user.
func (s *server) refused(t *testing.T) []string {
	t.Helper()
	log, err := s.admin.ACLLog(t.Context(), 100).Result()
	if err != nil {
		t.Fatal(err)
	}
	var refused []string
	for _, e := range log {
		if e.Username == user && !strings.HasPrefix(e.Object, "client") { // introductions, which nobody needs
			refused = append(refused, e.Reason+" "+e.Object)
		}
	}
	return refused
}

func TestDefaultUserIsOff(t *testing.T) {
	s := newServer(t, documented(t))
	c := redis.NewClient(&redis.Options{Addr: s.addr})
	defer c.Close()
	if err := c.Ping(t.Context()).Err(); err == nil {
		t.Fatal("the default user can do something: these tests show nothing")
	}
}

func TestDocumentedUser(t *testing.T) {
	for name, use := range uses {
		t.Run(name, func(t *testing.T) {
			if err := use(t, newServer(t, documented(t))); err != nil {
				t.Error("without the rights of the lock delay: ", err)
			}
			s := newServer(t, append(documented(t), rulesOf(t, 1)...))
			if err := use(t, s); err != nil {
				t.Error(err)
			}
			if refused := s.refused(t); len(refused) > 0 {
				t.Errorf("the user was refused %q", refused)
			}
		})
	}
}

// Every rule in the documented line is needed: without it a command is refused.
func TestEveryRuleIsNeeded(t *testing.T) {
	rules := documented(t)
	for i, rule := range rules {
		if !strings.ContainsAny(rule[:1], "+~&") || rule == "+ping" { // sent after a minute of silence
			continue
		}
		t.Run(strings.NewReplacer("/", " ", "~", "key ", "&", "channel ").Replace(rule), func(t *testing.T) {
			s := newServer(t, slices.Delete(slices.Clone(rules), i, i+1))
			_ = fenced(t, s)
			// UNSUBSCRIBE is sent in the background.
			if !wait.Until(wait.Timeout, func() bool { return len(s.refused(t)) > 0 }) {
				t.Fatal("nothing is refused without it")
			}
		})
	}
}

// The additional rules for Verify are sufficient, and each is needed. Without them Verify reports no error.
func TestVerifyingUser(t *testing.T) {
	rules := verifying(t)
	verify := func(t *testing.T, rules []string) (refused []string) {
		s := newServer(t, append(documented(t), rules...), redistest.WithAOF(), redistest.WithClusterMode())
		if err := s.manager(t).Verify(t.Context()); err != nil && (strings.Contains(err.Error(), "\n") || !strings.Contains(err.Error(), "NewClusterClient")) {
			t.Error(err) // a plain client is a fault there; it has one server asked all that can be asked
		}
		return s.refused(t)
	}
	if refused := verify(t, rules); len(refused) > 0 {
		t.Errorf("the user was refused %q", refused)
	}
	for i, rule := range rules {
		if refused := verify(t, slices.Delete(slices.Clone(rules), i, i+1)); len(refused) == 0 {
			t.Errorf("nothing is refused without %s", rule)
		}
	}
}

// The RestartGuard needs one more right.
func TestGuardedUser(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	guarded := redlock.Config{Expiry: 200 * time.Millisecond, OperationTimeout: time.Second, RestartGuard: true}
	s := newServer(t, append(documented(t), "+info"))
	if err := s.manager(t, guarded).NewLock(leaseKey, redlock.WithQuorumFencing(counterKey)).Lock(ctx); err != nil {
		t.Error(err)
	}
	if refused := s.refused(t); len(refused) > 0 {
		t.Errorf("the user was refused %q", refused)
	}
	s = newServer(t, documented(t))
	if err := s.manager(t, guarded).NewLock(leaseKey).TryLock(ctx); !errors.Is(err, redlock.ErrNotAcquired) || !strings.Contains(err.Error(), "RestartGuard") {
		t.Errorf("without +info the error is %v", err)
	}
}

// withoutChannels are the rules of a user that can neither publish a release nor subscribe to one.
func withoutChannels(t *testing.T) []string {
	return slices.DeleteFunc(documented(t), func(r string) bool {
		return strings.HasPrefix(r, "&") || slices.Contains([]string{"+publish", "+subscribe", "+unsubscribe"}, r)
	})
}

// Without rights on channels releases work, and waiters poll.
func TestReleaseWithoutChannels(t *testing.T) {
	s := newServer(t, withoutChannels(t))
	if err := fenced(t, s); err != nil {
		t.Error(err)
	}
	if n := s.admin.Exists(t.Context(), leaseKey).Val(); n != 0 {
		t.Error("the lease was not released")
	}
}

// An elector without rights on channels takes over when the TTL of a crashed leader ends, and notices a release. An elector that
// missed either would wait for its LeaseDuration of an hour.
func TestElectionWithoutChannels(t *testing.T) {
	s := newServer(t, withoutChannels(t))
	leads := make(chan string, 2)
	start := func(id string) (stop func()) {
		run, err := elector(s.manager(t), id, leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { leads <- id; <-ctx.Done() },
			OnStoppedLeading: func() {},
		})
		if err != nil {
			t.Fatal(err)
		}
		return goRun(t, run)
	}
	dead := s.manager(t).NewLock(leaseKey, redlock.WithQuorumFencing(counterKey), redlock.WithExpiry(time.Second))
	if err := dead.TryLock(t.Context()); err != nil {
		t.Fatal(err)
	}
	stop := start("first")
	await(t, leads, "first")
	start("second")
	time.Sleep(500 * time.Millisecond)
	stop()
	await(t, leads, "second")
}

var uses = map[string]func(*testing.T, *server) error{
	"redlock":      fenced,
	"resourcelock": electors,
	"election":     elections,
}

// fenced uses all operations of a fenced lease: acquire, read, change the metadata, request the release, renew, wait, release.
func fenced(t *testing.T, s *server) error {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	first := s.manager(t).NewLock(leaseKey, redlock.WithQuorumFencing(counterKey), redlock.WithExpiry(time.Hour))
	waiting := s.manager(t)
	second := waiting.NewLock(leaseKey, redlock.WithQuorumFencing(counterKey))
	if err := first.TryLock(ctx); err != nil {
		return err
	}
	if _, _, err := waiting.Holder(ctx, leaseKey); err != nil {
		return err
	}
	if err := first.SetMetadata(ctx, "new"); err != nil {
		return err
	}
	if err := waiting.RequestRelease(ctx, leaseKey); err != nil {
		return err
	}
	if err := first.Extend(ctx, time.Hour); err != nil {
		return err
	}
	waited := make(chan error, 1)
	go func() { waited <- second.Lock(ctx) }()
	for ctx.Err() == nil && !s.counted(ctx) && s.silent(t) {
		time.Sleep(time.Millisecond)
	}
	if err := first.Unlock(ctx); err != nil {
		cancel()
		<-waited
		return err
	}
	if err := <-waited; err != nil {
		return err
	}
	if second.FencingToken() != first.FencingToken()+1 {
		t.Errorf("token %d came after %d", second.FencingToken(), first.FencingToken())
	}
	return second.Unlock(ctx)
}

// counted reports whether a waiter has counted the waiters, which is the last thing that it does before it sleeps.
func (s *server) counted(ctx context.Context) bool {
	return strings.Contains(s.admin.Info(ctx, "commandstats").Val(), "cmdstat_pubsub")
}

func (s *server) waiters(ctx context.Context) int {
	return len(s.admin.PubSubChannels(ctx, "*").Val())
}

// silent reports whether nothing has been refused so far. Otherwise there may be no waiter to wait for.
func (s *server) silent(t *testing.T) bool { return len(s.refused(t)) == 0 }

// electors runs two LeaderElectors of client-go. The second one takes over from the first.
func electors(t *testing.T, s *server) error {
	return handOver(t, s, func(id string, cb leaderelection.LeaderCallbacks) (func(context.Context), error) {
		lock, err := resourcelock.New(resourcelock.Config{
			Manager: s.manager(t), Namespace: namespace, Name: name, Identity: id, FastHandover: true,
		})
		if err != nil {
			return nil, err
		}
		e, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
			Lock: lock, Callbacks: cb, ReleaseOnCancel: true,
			LeaseDuration: time.Hour, RenewDeadline: 10 * time.Second, RetryPeriod: retryPeriod,
		})
		if err != nil {
			return nil, err
		}
		return e.Run, nil
	})
}

// elections does the same with electors of this library.
func elections(t *testing.T, s *server) error {
	return handOver(t, s, func(id string, cb leaderelection.LeaderCallbacks) (func(context.Context), error) {
		return elector(s.manager(t), id, cb)
	})
}

func elector(m *redlock.Manager, id string, cb leaderelection.LeaderCallbacks) (run func(context.Context), err error) {
	e, err := election.New(election.Config{
		Manager: m, Namespace: namespace, Name: name, Identity: id, Callbacks: cb, ReleaseOnCancel: true,
		LeaseDuration: time.Hour, RenewDeadline: 10 * time.Second, RetryPeriod: retryPeriod,
	})
	return func(ctx context.Context) { _ = e.Run(ctx) }, err
}

// goRun runs a candidate until stop, or until the test ends.
func goRun(t *testing.T, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); run(ctx) }()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}

// handOver starts two candidates. The first one leads, renews its lease, and is stopped.
func handOver(t *testing.T, s *server, candidate func(string, leaderelection.LeaderCallbacks) (func(context.Context), error)) error {
	leads := make(chan string, 2)
	start := func(id string) (stop func(), err error) {
		run, err := candidate(id, leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { leads <- id; <-ctx.Done() },
			OnStoppedLeading: func() {},
		})
		if err != nil {
			return nil, err
		}
		return goRun(t, run), nil
	}

	stop, err := start("first")
	if err != nil {
		return err
	}
	await(t, leads, "first")
	if _, err := start("second"); err != nil {
		return err
	}
	if !wait.Until(wait.Timeout, func() bool { return s.waiters(t.Context()) > 0 }) {
		t.Fatal("nobody listens for the release")
	}
	time.Sleep(500 * time.Millisecond) // some renewals
	stop()
	await(t, leads, "second")
	return nil
}

func await(t *testing.T, leads <-chan string, want string) {
	t.Helper()
	select {
	case got := <-leads:
		if got != want {
			t.Fatalf("%q leads, want %q", got, want)
		}
	case <-time.After(wait.Timeout):
		t.Fatalf("%q does not lead", want)
	}
}
