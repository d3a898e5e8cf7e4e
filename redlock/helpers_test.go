package redlock_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// world is a set of independent servers in virtual time.
type world []*miniredis.Miniredis

// inVirtualTime runs f in a bubble, with one server and with three.
func inVirtualTime(t *testing.T, f func(t *testing.T, w world)) {
	t.Helper()
	for _, n := range []int{1, 3} {
		t.Run(modeOf(n), func(t *testing.T) { inVirtualTimeOn(t, n, f) })
	}
}

func modeOf(nodes int) string {
	if nodes == 1 {
		return "single"
	}
	return fmt.Sprintf("%d nodes", nodes)
}

func inVirtualTimeOn(t *testing.T, nodes int, f func(t *testing.T, w world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := make(world, nodes)
		for i := range w {
			w[i], _ = bubble.Redis(t)
		}
		f(t, w)
	})
}

// instance is a Manager with its own network links, as in a separate process.
type instance struct {
	*redlock.Manager
	links []*bubble.Link
}

func (w world) instance(t *testing.T, cfg redlock.Config, wrap ...func(*redis.Client) redlock.Node) *instance {
	t.Helper()
	p := new(instance)
	var nodes []redlock.Node
	for _, s := range w {
		link := bubble.NewLink(s)
		p.links = append(p.links, link)
		c := link.Client(t)
		var n redlock.Node = c
		for _, f := range wrap {
			n = f(c)
		}
		nodes = append(nodes, n)
	}
	p.Manager = manager(t, nodes, cfg)
	return p
}

// instanceWithReadTimeout returns an instance whose clients have this timeout.
func (w world) instanceWithReadTimeout(t *testing.T, timeout time.Duration, cfg redlock.Config) *instance {
	t.Helper()
	p := new(instance)
	var nodes []redlock.Node
	for _, s := range w {
		link := bubble.NewLink(s)
		p.links = append(p.links, link)
		nodes = append(nodes, link.Client(t, withReadTimeout(timeout)))
	}
	p.Manager = manager(t, nodes, cfg)
	return p
}

// each applies f to all links.
func (p *instance) each(f func(*bubble.Link)) {
	for _, l := range p.links {
		f(l)
	}
}

// holding returns the number of servers that have key.
func (w world) holding(key string) (n int) {
	for _, s := range w {
		if s.Exists(key) {
			n++
		}
	}
	return n
}

// raiseCounter sets the counter higher than a new Lock knows. So its fencing token is agreed in a second round.
func (w world) raiseCounter(t *testing.T, counter string) {
	t.Helper()
	for _, s := range w {
		must.Succeed(t, s.Set(counter, "1"))
	}
}

// wantFree fails the test if any server has key.
func (w world) wantFree(t *testing.T, key string) {
	t.Helper()
	for i, s := range w {
		if v, err := s.Get(key); err == nil {
			t.Errorf("%q is left on server %d for %v: %q", key, i, s.TTL(key), v)
		}
	}
}

func manager(t testing.TB, nodes []redlock.Node, cfg redlock.Config) *redlock.Manager {
	t.Helper()
	m, err := redlock.NewWithConfig(cfg, nodes...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

// realManager returns a Manager for real servers, whose default OperationTimeout allows for a busy machine.
func realManager(t testing.TB, nodes []redlock.Node, cfg redlock.Config) *redlock.Manager {
	t.Helper()
	cfg.OperationTimeout = cmp.Or(cfg.OperationTimeout, redistest.OperationTimeout)
	return manager(t, nodes, cfg)
}

// site is a set of real servers, each behind a proxy.
type site struct {
	servers []*redistest.Server
	proxies []*redistest.Proxy
}

func newSite(t testing.TB, nodes int) *site {
	t.Helper()
	s := &site{servers: redistest.StartN(t, nodes)}
	for _, srv := range s.servers {
		s.proxies = append(s.proxies, redistest.NewProxy(t, srv.Addr()))
	}
	return s
}

// onRealServers runs f against one real server, and against three.
func onRealServers(t *testing.T, f func(t *testing.T, s *site)) {
	t.Helper()
	for _, n := range []int{1, 3} {
		t.Run(modeOf(n), func(t *testing.T) { f(t, newSite(t, n)) })
	}
}

// clients returns one client for each server, through its proxy.
func (s *site) clients(t testing.TB, change ...func(*redis.Options)) []redlock.Node {
	t.Helper()
	var nodes []redlock.Node
	for _, p := range s.proxies {
		nodes = append(nodes, dial(t, p.Addr(), change...))
	}
	return nodes
}

func dial(t testing.TB, addr string, change ...func(*redis.Options)) *redis.Client {
	t.Helper()
	o := &redis.Options{Addr: addr, ReadTimeout: redistest.OperationTimeout}
	for _, f := range change {
		f(o)
	}
	c := redis.NewClient(o)
	t.Cleanup(func() { _ = c.Close() })
	wait.For(t, "the server answers", func() bool { return c.Ping(context.Background()).Err() == nil })
	return c
}

// manager returns a Manager that reaches the servers through the proxies.
func (s *site) manager(t testing.TB, cfg redlock.Config, change ...func(*redis.Options)) *redlock.Manager {
	t.Helper()
	return realManager(t, s.clients(t, change...), cfg)
}

// at returns the value of key on server i, or "".
func (s *site) at(t testing.TB, i int, key string) string {
	t.Helper()
	v, err := s.servers[i].Client().Get(context.Background(), key).Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		t.Fatal(err)
	}
	return v
}

// awaitOnAll waits until every server has key, and returns its value.
func (s *site) awaitOnAll(t testing.TB, key string) string {
	t.Helper()
	for i := range s.servers {
		wait.For(t, "the lease is on every server", func() bool { return s.at(t, i, key) != "" })
	}
	return s.at(t, 0, key)
}

// wantCuts fails the test unless every CutOnReply has been applied.
func (s *site) wantCuts(t testing.TB) {
	t.Helper()
	wait.For(t, "every proxy has lost its reply", func() bool {
		return !slices.ContainsFunc(s.proxies, (*redistest.Proxy).WillCut)
	})
}

// wantFree fails the test unless key is deleted on all servers, and stays away. It extends a key that it finds, so that an expiry
// cannot pass for a deletion.
func (s *site) wantFree(t testing.TB, key string) {
	t.Helper()
	lastSeen := time.Now()
	wait.For(t, key+" is deleted on every server", func() bool {
		for _, srv := range s.servers {
			exists, err := srv.Client().Expire(t.Context(), key, time.Hour).Result()
			must.Succeed(t, err)
			if exists {
				lastSeen = time.Now()
			}
		}
		return time.Since(lastSeen) > 50*time.Millisecond
	})
}

// mustRelease releases a lease, and fails the test unless a majority has confirmed. On a busy machine another node may answer
// late: Unlock then returns an error that names it, and continues in the background.
func mustRelease(t testing.TB, l *redlock.Lock) {
	t.Helper()
	mustReleaseUnder(context.Background(), t, l)
}

func mustReleaseUnder(ctx context.Context, t testing.TB, l *redlock.Lock) {
	t.Helper()
	err := l.Unlock(ctx)
	var q *redlock.QuorumError
	if !errors.As(err, &q) || q.Unwrap() != nil {
		must.Succeed(t, err)
		return
	}
	for _, e := range q.NodeErrors {
		if !strings.Contains(e.Error(), "not answered yet") {
			t.Fatal(err)
		}
	}
}

// bounded returns a context that ends after wait.Timeout.
func bounded(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// wantIs fails the test unless err is want.
func wantIs(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("error is %v, want %v", err, want)
	}
}

// quorumError returns err as a QuorumError.
func quorumError(t testing.TB, err error) *redlock.QuorumError {
	t.Helper()
	var q *redlock.QuorumError
	if !errors.As(err, &q) {
		t.Fatalf("error is %v, want a QuorumError", err)
	}
	return q
}

// isLost reports whether Lost of l is closed.
func isLost(l *redlock.Lock) bool {
	select {
	case <-l.Lost():
		return true
	default:
		return false
	}
}

// async runs f in a goroutine that the test waits for.
func async(t testing.TB, f func()) {
	var wg sync.WaitGroup
	wg.Go(f)
	t.Cleanup(wg.Wait)
}
