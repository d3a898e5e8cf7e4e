package clients

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestMain(m *testing.M) {
	logging.Disable()
	flag.Parse()
	if err := flag.Set("test.parallel", "8"); err != nil { // they wait more than they compute
		panic(err)
	}
	goleak.VerifyTestMain(m)
}

// setup returns a client of the server at addr.
type setup func(t *testing.T, addr string) redlock.Node

// withOptions returns a plain client with some options changed.
func withOptions(change func(*redis.Options)) setup {
	return func(t *testing.T, addr string) redlock.Node { return newClient(t, addr, change) }
}

func newClient(t *testing.T, addr string, change func(*redis.Options)) *redis.Client {
	t.Helper()
	o := &redis.Options{Addr: addr}
	change(o)
	c := redis.NewClient(o)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func newManager(t *testing.T, cfg redlock.Config, nodes ...redlock.Node) *redlock.Manager {
	t.Helper()
	m, err := redlock.NewWithConfig(cfg, nodes...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

// deployment is one server, or a Redlock of three, each behind a proxy.
type deployment struct {
	servers []*redistest.Server
	proxies []*redistest.Proxy
}

func start(t *testing.T, n int) *deployment {
	t.Helper()
	d := &deployment{servers: redistest.StartN(t, n)}
	for _, s := range d.servers {
		d.proxies = append(d.proxies, redistest.NewProxy(t, s.Addr()))
	}
	return d
}

// manager returns a Manager with its own clients, as in another process.
func (d *deployment) manager(t *testing.T, s setup, cfg redlock.Config) *redlock.Manager {
	t.Helper()
	var nodes []redlock.Node
	for _, p := range d.proxies {
		nodes = append(nodes, s(t, p.Addr()))
	}
	return newManager(t, cfg, nodes...)
}

// onOneAndThree runs f on one server and on three.
func onOneAndThree(t *testing.T, f func(t *testing.T, d *deployment)) {
	t.Helper()
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprintf("on %d", n), func(t *testing.T) {
			t.Parallel()
			f(t, start(t, n))
		})
	}
}

// wantFree fails the test unless the key is gone from every server, within a bound.
func (d *deployment) wantFree(t *testing.T, key string, within time.Duration) {
	t.Helper()
	for i, s := range d.servers {
		wait.Within(t, within, fmt.Sprintf("%q is gone from server %d", key, i), func() bool {
			return s.Client().Exists(context.Background(), key).Val() == 0
		})
	}
}

// expiry is the TTL of the leases here, unless a test waits for the end of one. It is much longer than the pauses of a busy
// machine, so these cannot cause a loss or a missed release.
const (
	expiry     = 20 * time.Second
	renewEvery = 300 * time.Millisecond
	soon       = 10 * time.Second
)

// patient allows for the pauses of a busy machine. These tests do not measure speed.
var patient = redlock.Config{OperationTimeout: 5 * time.Second}

// wantLife uses all operations of a lease: acquire, read, renew automatically and with Extend, keep it during disturb, release,
// and acquire by another process that waits.
func wantLife(t *testing.T, holder, waiter *redlock.Manager, key, counter string, disturb func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	newLock := func(m *redlock.Manager) *redlock.Lock {
		return m.NewLock(key, redlock.WithExpiry(expiry), redlock.WithAutoRenew(renewEvery),
			redlock.WithQuorumFencing(counter), redlock.WithMetadata(t.Name()))
	}
	first, second := newLock(holder), newLock(waiter)
	if err := first.Lock(ctx); err != nil {
		t.Fatalf("Lock: %v", err)
	}
	wait.For(t, "TryLock says that somebody has it", func() bool {
		var q *redlock.QuorumError
		return errors.As(newLock(waiter).TryLock(ctx), &q) && q.Contended()
	})
	waited := make(chan error, 1)
	go func() { waited <- second.Lock(ctx) }()

	wait.For(t, "Holder finds it", func() bool {
		h, held, err := waiter.Holder(ctx, key)
		return err == nil && held && h.Metadata == t.Name() && h.FencingToken == first.FencingToken()
	})
	wait.For(t, "LastToken is the lease's", func() bool {
		last, err := waiter.LastToken(ctx, counter)
		return err == nil && last == first.FencingToken()
	})
	disturb()
	wantRenewed(t, waiter, first)
	if err := first.Extend(ctx, expiry); err != nil {
		t.Errorf("Extend: %v", err)
	}
	released := time.Now()
	wantReleased(t, first.Unlock(ctx))
	if err := <-waited; err != nil || time.Since(released) > soon {
		t.Fatalf("who waited has it %v after the release: %v", time.Since(released), err)
	}
	if second.FencingToken() <= first.FencingToken() {
		t.Errorf("token %d came after %d", second.FencingToken(), first.FencingToken())
	}
	wantReleased(t, second.Unlock(ctx))
}

// wantRenewed fails the test unless all leases are held, and continue to be renewed.
func wantRenewed(t *testing.T, m *redlock.Manager, leases ...*redlock.Lock) {
	t.Helper()
	const several = 5 * renewEvery
	time.Sleep(several)
	for _, l := range leases {
		wait.Within(t, soon, l.Key()+" has been renewed", func() bool {
			left, err := m.TTL(t.Context(), l.Key())
			return err == nil && left > expiry-several && left <= expiry
		})
		if !l.Held() {
			t.Fatal("the lease is lost, although it is renewed")
		}
	}
}

// wantReleased fails the test unless a majority has confirmed a release. Another node may be late.
func wantReleased(t *testing.T, err error) {
	t.Helper()
	var q *redlock.QuorumError
	if err != nil && (!errors.As(err, &q) || errors.Is(err, redlock.ErrLockLost)) {
		t.Errorf("Unlock: %v", err)
	}
}

// acquire waits for a free lease.
func acquire(t *testing.T, l *redlock.Lock) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	must.Succeed(t, l.Lock(ctx))
}
