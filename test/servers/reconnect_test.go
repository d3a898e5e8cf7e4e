//go:build servers

package servers

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// connectAndLock returns a Connection that has acquired and released one lock.
func connectAndLock(t *testing.T, c connect.Config, address string) *connect.Connection {
	t.Helper()
	c.Addresses = []string{address}
	conn, err := connect.Open(c)
	must.Succeed(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	lock := conn.NewLock(redistest.Key(t))
	must.Succeed(t, lock.TryLock(t.Context()))
	must.Succeed(t, lock.Unlock(t.Context()))
	return conn
}

func TestSlowLookupAfterIdlingLeadsToTheNewPrimary(t *testing.T) {
	t.Parallel()
	failOver := func(idle, lookup time.Duration) func(*testing.T) {
		return func(t *testing.T) {
			const newIP = "127.0.0.2"
			old, current := redistest.Start(t), redistest.Start(t)
			_, port, _ := net.SplitHostPort(old.Addr())
			redistest.NewProxyAt(t, net.JoinHostPort(newIP, port), current.Addr())
			z := newZone(t, record{ip: localhost})
			conn := connectAndLock(t, connect.Config{}, z.route(old.Addr())(""))
			time.Sleep(7 * time.Second) // The lock causes one check.

			do(t, current, "SET held by-another")
			z.set(record{newIP, lookup})
			time.Sleep(idle)
			if err := conn.NewLock("held").TryLock(t.Context()); !errors.Is(err, redlock.ErrNotAcquired) {
				t.Errorf("the result for a held lock is %v", err)
			}
			must.Succeed(t, conn.NewLock("free").TryLock(t.Context()))
			if current.Client().Exists(t.Context(), "free").Val() == 0 {
				t.Error("the new primary does not have the lock")
			}
		}
	}
	together(t, map[string]func(*testing.T){
		"after the idle check": failOver(70*time.Second, 300*time.Millisecond),
		"a very slow lookup":   failOver(70*time.Second, 2*time.Second),
	})
}

// The lock waits 0.2s for its own lookup, and has no time to wait for the check as well.
func TestSlowLookupAfterIdlingCostsNoLock(t *testing.T) {
	t.Parallel()
	z := newZone(t, record{ip: localhost})
	p := redistest.NewProxy(t, redistest.Start(t).Addr())
	conn := connectAndLock(t, connect.Config{}, z.route(p.Addr())(""))
	time.Sleep(38 * time.Second)
	z.set(record{delay: slowLookup})
	p.Delay(redistest.ToClient, 30*time.Millisecond)
	begin := time.Now()
	must.Succeed(t, conn.NewLock("free", redlock.WithAttempts(1)).TryLock(t.Context()))
	t.Logf("the lock took %v", time.Since(begin))
}

func TestLocksFollowTheFailoverOfAFullClusterPrimary(t *testing.T) {
	t.Parallel()
	failOver := func(config connect.Config) func(*testing.T) {
		return func(t *testing.T) {
			c := redistest.StartCluster(t, redistest.WithArgs("--user", "ann", "on", ">secret", "~*", "&*", "+@all"))
			primary := c.MasterOf("{a}")
			conn := connectAndLock(t, config, "redis-cluster://"+primary.Addr())
			held := conn.NewLock("{a}held", redlock.WithAutoRenew(time.Second), redlock.WithRenewDeadline(6*time.Second))
			must.Succeed(t, held.TryLock(t.Context()))
			awaitReplicated(t, primary)
			primary.Fill()
			for range 2 {
				if conn.NewLock("{a}free").TryLock(t.Context()) == nil {
					t.Fatal("a full server has granted a lock")
				}
			}
			c.Failover("{a}")

			begin := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 70*time.Second)
			defer cancel()
			must.Succeed(t, conn.NewLock("{a}free").Lock(ctx))
			took := time.Since(begin)
			t.Logf("locks work %v after the failover", took)
			time.Sleep(6*time.Second - took)
			if took > time.Second || !held.Held() {
				t.Errorf("locks have failed for %v, and the error of the held lease is %v", took, held.Err())
			}
		}
	}
	together(t, map[string]func(*testing.T){
		"without a password": failOver(connect.Config{}),
		"with a password":    failOver(connect.Config{User: "ann", Password: "secret"}),
	})
}

// startClosing starts a server that counts and closes its connections, like a proxy without Redis.
func startClosing(t *testing.T) (addr string, dials *atomic.Int64) {
	listener, err := net.Listen("tcp", localhost+":0")
	must.Succeed(t, err)
	dials = new(atomic.Int64)
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			dials.Add(1)
			_ = conn.Close()
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		accepting.Wait()
	})
	return listener.Addr().String(), dials
}

func TestProxyThatClosesConnectionsGetsFewDials(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	p := redistest.NewProxy(t, s.Addr())
	conn := connectAndLock(t, connect.Config{}, p.Addr())
	closing, dials := startClosing(t)
	p.Retarget(closing)
	p.Cut()

	begin := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	var callers sync.WaitGroup
	for range 10 {
		lock := conn.NewLock(redistest.Key(t))
		callers.Go(func() {
			for lock.TryLock(ctx) != nil && ctx.Err() == nil {
			}
		})
	}
	time.Sleep(6 * time.Second)
	p.Retarget(s.Addr())
	back, rate := time.Now(), float64(dials.Load())/time.Since(begin).Seconds()
	callers.Wait()
	took := time.Since(back)
	t.Logf("%.0f dials a second; all locks are held %v after the failover", rate, took)
	if rate > 44 || took > time.Second {
		t.Error("want at most 44 dials a second, and 1s")
	}
}
