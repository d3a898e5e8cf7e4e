package resourcelock_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// realManager returns a Manager for real servers.
func realManager(t *testing.T, addrs ...string) *redlock.Manager {
	t.Helper()
	var nodes []redlock.Node
	for _, a := range addrs {
		c := redis.NewClient(&redis.Options{Addr: a})
		t.Cleanup(func() { _ = c.Close() })
		nodes = append(nodes, c)
	}
	m, err := redlock.NewWithConfig(redlock.Config{OperationTimeout: redistest.OperationTimeout}, nodes...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

func newLock(t *testing.T, m *redlock.Manager, name, identity string) *resourcelock.Lock {
	t.Helper()
	return newLockOf(t, resourcelock.Config{Manager: m, Namespace: "ns", Name: name, Identity: identity, FastHandover: true, QuorumFencing: true})
}

func newLockOf(t *testing.T, cfg resourcelock.Config) *resourcelock.Lock {
	t.Helper()
	l, err := resourcelock.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// work is a Runnable of the leader. It records its start and its end, and takes a moment to end.
type work struct {
	name string
	log  *diary
	lock *resourcelock.Lock
}

func (w *work) NeedLeaderElection() bool { return true }

func (w *work) Start(ctx context.Context) error {
	w.log.note("%s begins under epoch %d", w.name, w.lock.Epoch())
	<-ctx.Done()
	time.Sleep(50 * time.Millisecond) // it finishes a piece of work
	w.log.note("%s ends", w.name)
	return nil
}

// diary records events in order.
type diary struct {
	mu    sync.Mutex
	lines []string
}

func (d *diary) note(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lines = append(d.lines, fmt.Sprintf(format, args...))
}

func (d *diary) read() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.lines)
}

func (d *diary) await(t *testing.T, line string) {
	t.Helper()
	if !wait.Until(wait.Timeout, func() bool { return slices.Contains(d.read(), line) }) {
		t.Fatalf("%q did not happen, but %q", line, d.read())
	}
}

// newCtrlManager returns an unmodified controller-runtime manager without an API server.
func newCtrlManager(t *testing.T, lock *resourcelock.Lock, opts ...func(*ctrl.Options)) manager.Manager {
	t.Helper()
	o := ctrl.Options{
		Logger:                              logr.Discard(),
		LeaderElection:                      true,
		LeaderElectionReleaseOnCancel:       true,
		LeaderElectionResourceLockInterface: lock,
		MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) {
			return meta.NewDefaultRESTMapper(nil), nil
		},
		Metrics:                metricsserver.Options{BindAddress: "0"},
		HealthProbeBindAddress: "0",
	}
	for _, f := range opts {
		f(&o)
	}
	m, err := ctrl.NewManager(&rest.Config{Host: "http://127.0.0.1:1"}, o)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// start starts m. It returns a function that stops m, and the result of Start.
func start(t *testing.T, m manager.Manager) (stop func(), result <-chan error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		done <- m.Start(ctx)
	}()
	t.Cleanup(func() { cancel(); <-ended })
	return cancel, done
}

// The second manager starts its Runnables only after those of the first have ended and the lease is released.
func TestManagersWithoutAnAPIServerHandOver(t *testing.T) {
	t.Parallel()
	three := redistest.Redlock(t)
	for name, v := range map[string]struct {
		addrs  []string
		epochs bool
	}{
		"single":                 {addrs: []string{redistest.Single(t)}, epochs: true},
		"Redlock":                {addrs: three, epochs: true},
		"Redlock without epochs": {addrs: three},
	} {
		t.Run(name, func(t *testing.T) {
			lease := redistest.Key(t)
			begins := func(id string, term int) string {
				if !v.epochs {
					term = 0
				}
				return fmt.Sprintf("%s begins under epoch %d", id, term)
			}
			d := new(diary)
			var stops []func()
			for _, id := range []string{"a", "b"} {
				lock := newLockOf(t, resourcelock.Config{
					Manager: realManager(t, v.addrs...), Namespace: "ns", Name: lease, Identity: id, FastHandover: true, QuorumFencing: name == "Redlock",
				})
				m := newCtrlManager(t, lock)
				for _, r := range []manager.Runnable{lock, &work{id, d, lock}} {
					if err := m.Add(r); err != nil {
						t.Fatal(err)
					}
				}
				stop, _ := start(t, m)
				stops = append(stops, stop)
				if id == "a" {
					d.await(t, begins("a", 1))
				}
			}
			time.Sleep(100 * time.Millisecond)
			stops[0]()
			d.await(t, begins("b", 2))
			want := []string{begins("a", 1), "a ends", begins("b", 2)}
			if got := d.read(); !slices.Equal(got, want) {
				t.Fatalf("happened %q, want %q", got, want)
			}
		})
	}
}

func TestFollowerServesProbesAndWebhooks(t *testing.T) {
	t.Parallel()
	lease, addr := redistest.Key(t), redistest.Single(t)
	certPEM, keyPEM, err := cert.GenerateSelfSignedCertKey("localhost", []net.IP{net.IPv4(127, 0, 0, 1)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		t.Fatal(err)
	}
	// Not from files: nothing waits for controller-runtime's watcher, and it never ends if the files are gone when it starts.
	withCertificate := func(c *tls.Config) {
		c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	var locks []*resourcelock.Lock
	for _, id := range []string{"a", "b"} {
		probes, err := redistest.FreeAddr(t)
		if err != nil {
			t.Fatal(err)
		}
		hooks, err := redistest.FreeAddr(t)
		if err != nil {
			t.Fatal(err)
		}
		_, port, _ := net.SplitHostPort(hooks)
		n, _ := strconv.Atoi(port)
		hookServer := webhook.NewServer(webhook.Options{Host: "127.0.0.1", Port: n, TLSOpts: []func(*tls.Config){withCertificate}})
		hookServer.Register("/hook", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) }))
		lock := newLock(t, realManager(t, addr), lease, id)
		m := newCtrlManager(t, lock, func(o *ctrl.Options) {
			o.HealthProbeBindAddress, o.WebhookServer = probes, hookServer
		})
		if err := m.AddHealthzCheck("ping", healthz.Ping); err != nil {
			t.Fatal(err)
		}
		if err := m.Add(hookServer); err != nil {
			t.Fatal(err)
		}
		start(t, m)
		awaitOK(t, "http://"+probes+"/healthz")
		awaitOK(t, "https://"+hooks+"/hook")
		if id == "a" {
			awaitEpoch(t, lock, 1)
		}
		locks = append(locks, lock)
	}
	if a, b := locks[0].Epoch(), locks[1].Epoch(); a != 1 || b != 0 {
		t.Errorf("epochs %d and %d: want one leader", a, b)
	}
}

func awaitOK(t *testing.T, url string) {
	t.Helper()
	tr := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // the test's own certificate
	defer tr.CloseIdleConnections()
	client := &http.Client{Transport: tr}
	for deadline := time.Now().Add(wait.Timeout); ; time.Sleep(5 * time.Millisecond) {
		resp, err := client.Get(url)
		if err == nil {
			_ = resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return
			}
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s does not serve: %v", url, err)
		}
	}
}

func awaitEpoch(t *testing.T, l *resourcelock.Lock, epoch uint64) {
	t.Helper()
	if !wait.Until(wait.Timeout, func() bool { return l.Epoch() == epoch }) {
		t.Fatalf("the epoch is %d, want %d", l.Epoch(), epoch)
	}
}

// The manager has the lock as a Runnable: Start returns an error without waiting for RenewDeadline.
func TestDeletedLeaseStopsTheManager(t *testing.T) {
	lease, addr := redistest.Key(t), redistest.Single(t)
	ttl, deadline, retry := 2*time.Hour, time.Hour, 300*time.Millisecond // client-go alone would stop after an hour
	lock := newLock(t, realManager(t, addr), lease, "a")
	m := newCtrlManager(t, lock, func(o *ctrl.Options) { o.LeaseDuration, o.RenewDeadline, o.RetryPeriod = &ttl, &deadline, &retry })
	if err := m.Add(lock); err != nil {
		t.Fatal(err)
	}
	_, result := start(t, m)
	awaitEpoch(t, lock, 1)
	c := redis.NewClient(&redis.Options{Addr: addr})
	defer c.Close()
	if n := c.Del(t.Context(), "{ns/"+lease+"}:lease").Val(); n != 1 {
		t.Fatalf("deleted %d keys", n)
	}
	wait.For(t, "the manager stops", func() bool { return len(result) > 0 })
	err := <-result
	if !errors.Is(err, redlock.ErrLockLost) || !strings.Contains(err.Error(), lease) {
		t.Fatalf("Start returned %v", err)
	}
	next := newLock(t, realManager(t, addr), lease, "b")
	start(t, newCtrlManager(t, next))
	awaitEpoch(t, next, 2)
}

// A Runnable that does not need leader election ends slowly. The work of the leader ends at once all the same.
func TestLossEndsTheWorkBeforeSlowRunnables(t *testing.T) {
	t.Parallel()
	t.Run("while it leads", func(t *testing.T) { testLossBeforeSlowRunnables(t, false) })
	t.Run("after it was asked to step down", func(t *testing.T) { testLossBeforeSlowRunnables(t, true) })
}

func testLossBeforeSlowRunnables(t *testing.T, steppedDown bool) {
	lease, addr := redistest.Key(t), redistest.Single(t)
	retry := 300 * time.Millisecond
	d := new(diary)
	lock := newLock(t, realManager(t, addr), lease, "a")
	m := newCtrlManager(t, lock, func(o *ctrl.Options) { o.RetryPeriod, o.BaseContext = &retry, lock.BaseContext })
	for _, r := range []manager.Runnable{lock, &work{"a", d, lock}, &slowServer{d}} {
		if err := m.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	_, result := start(t, m)
	d.await(t, "a begins under epoch 1")
	want := redlock.ErrLockLost
	if steppedDown {
		want = resourcelock.ErrSteppedDown
		if err := realManager(t, addr).RequestRelease(t.Context(), "{ns/"+lease+"}:lease"); err != nil {
			t.Fatal(err)
		}
		d.await(t, "the server is told to end")
	}
	c := redis.NewClient(&redis.Options{Addr: addr})
	defer c.Close()
	if n := c.Del(t.Context(), "{ns/"+lease+"}:lease").Val(); n != 1 {
		t.Fatalf("deleted %d keys", n)
	}
	if err := <-result; !errors.Is(err, want) {
		t.Errorf("Start returned %v, want %v", err, want)
	}
	events := d.read()
	if work, server := slices.Index(events, "a ends"), slices.Index(events, "the server ends"); work < 0 || server < work {
		t.Errorf("happened %q", events)
	}
}

// slowServer is a Runnable that runs on every replica, and waits with its end for that of the work.
type slowServer struct{ log *diary }

func (*slowServer) NeedLeaderElection() bool { return false }

func (s *slowServer) Start(ctx context.Context) error {
	<-ctx.Done()
	s.log.note("the server is told to end")
	wait.Until(wait.Timeout, func() bool { return slices.Contains(s.log.read(), "a ends") })
	s.log.note("the server ends")
	return nil
}

// Without the lock as a Runnable the manager stops when client-go does. Its work never runs under another epoch.
func TestDeletedLeaseStopsAManagerWithoutTheRunnable(t *testing.T) {
	t.Parallel()
	lease, addr := redistest.Key(t), redistest.Single(t)
	ttl, deadline, retry := 3*time.Second, 2*time.Second, 200*time.Millisecond
	d := new(diary)
	lock := newLock(t, realManager(t, addr), lease, "a")
	m := newCtrlManager(t, lock, func(o *ctrl.Options) {
		o.LeaseDuration, o.RenewDeadline, o.RetryPeriod = &ttl, &deadline, &retry
	})
	if err := m.Add(&work{"a", d, lock}); err != nil {
		t.Fatal(err)
	}
	_, result := start(t, m)
	d.await(t, "a begins under epoch 1")
	c := redis.NewClient(&redis.Options{Addr: addr})
	defer c.Close()
	if n := c.Del(t.Context(), "{ns/"+lease+"}:lease").Val(); n != 1 {
		t.Fatalf("deleted %d keys", n)
	}
	wait.For(t, "the manager stops", func() bool { return len(result) > 0 })
	if err := <-result; err == nil || !strings.Contains(err.Error(), "leader election lost") {
		t.Fatalf("Start returned %v", err)
	}
	next := newLock(t, realManager(t, addr), lease, "b")
	start(t, newCtrlManager(t, next))
	awaitEpoch(t, next, 2)
	if slices.ContainsFunc(d.read(), func(s string) bool { return strings.HasPrefix(s, "a begins under epoch 2") }) {
		t.Errorf("happened %q", d.read())
	}
}

// The managers are unmodified, with client-go's durations.
func TestHandoverBetweenManagersTakesMilliseconds(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		d := new(diary)
		run := func(id string) (stop func(), result <-chan error) {
			lock := newLock(t, s.Manager(t), "name", id)
			m := newCtrlManager(t, lock)
			must.Succeed(t, errors.Join(m.Add(lock), m.Add(&work{id, d, lock})))
			return start(t, m)
		}
		stop, result := run("0")
		d.await(t, "0 begins under epoch 1")
		for i := 1; i <= 3; i++ {
			nextStop, nextResult := run(fmt.Sprint(i))
			time.Sleep(5 * time.Second) // The follower has then read the lease once, and waits.
			stop()
			must.Succeed(t, <-result)
			ended := time.Now()
			d.await(t, fmt.Sprintf("%d begins under epoch %d", i, i+1))
			if took := time.Since(ended); took > 50*time.Millisecond {
				t.Errorf("the next manager begins after %v", took)
			}
			stop, result = nextStop, nextResult
		}
	})
}
