//go:build servers || newest

package clients

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// The tests in this file judge the wall clock, so a slow machine can fail them. They run with the failovers.

// Every operation on a closed client returns an error that says so, without waiting. A lease that was held is lost when its
// validity ends, and not later.
func TestClosedClient(t *testing.T) {
	t.Parallel()
	onOneAndThree(t, func(t *testing.T, d *deployment) {
		var clients []*redis.Client
		closable := func(t *testing.T, addr string) redlock.Node {
			c := newClient(t, addr, func(*redis.Options) {})
			clients = append(clients, c)
			return c
		}
		m := d.manager(t, closable, redlock.Config{Expiry: ttl})
		l := m.NewLock("held", redlock.WithAutoRenew(ttl/6))
		acquire(t, l)
		waited := make(chan error, 1)
		go func() { waited <- m.NewLock("held").Lock(t.Context()) }()
		time.Sleep(ttl / 3)

		begin := time.Now()
		for _, c := range clients {
			must.Succeed(t, c.Close())
		}
		for name, call := range map[string]func() error{
			"TryLock": func() error { return m.NewLock("other").TryLock(t.Context()) },
			"Lock":    func() error { return m.NewLock("other").Lock(t.Context()) },
			"Holder":  func() error { _, _, err := m.Holder(t.Context(), "held"); return err },
			"TTL":     func() error { _, err := m.TTL(t.Context(), "held"); return err },
			"Verify":  func() error { return m.Verify(t.Context()) },
		} {
			if err := call(); err == nil || !strings.Contains(err.Error(), redis.ErrClosed.Error()) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if took := time.Since(begin); took > soon {
			t.Errorf("this took %v", took)
		}
		select {
		case <-l.Lost():
			if took := time.Since(begin); took > ttl+time.Second {
				t.Errorf("the loss is reported after %v", took)
			}
		case <-time.After(5 * ttl):
			t.Error("the lease is not lost")
		}
		if err := l.Unlock(t.Context()); !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("Unlock: %v", err)
		}
		select {
		case err := <-waited:
			if err == nil || !strings.Contains(err.Error(), redis.ErrClosed.Error()) {
				t.Errorf("who waited: %v", err)
			}
		case <-time.After(5 * ttl):
			t.Fatal("the waiter continues to wait")
		}
		d.wantFree(t, "held", ttl+soon)
	})
}

// The waiter returns the reason when the password has been refused for the lock's expiry. The held lease is lost when its
// validity ends, not later.
func TestPasswordIsRefusedForLong(t *testing.T) {
	t.Parallel()
	onOneAndThree(t, func(t *testing.T, d *deployment) {
		d.setPassword(t, "old")
		login := logins["asked for each connection"](newVault("old"))
		l := d.manager(t, login, redlock.Config{Expiry: ttl}).NewLock("key", redlock.WithAutoRenew(ttl/6))
		acquire(t, l)
		waiter := d.manager(t, login, redlock.Config{Expiry: ttl}).NewLock("key")
		waited := make(chan error, 1)
		go func() { waited <- waiter.Lock(t.Context()) }()
		time.Sleep(ttl / 3)

		begin := time.Now()
		d.setPassword(t, "new")
		d.disconnect()
		select {
		case <-l.Lost():
			if took := time.Since(begin); took > ttl+time.Second {
				t.Errorf("the loss is reported after %v", took)
			}
		case <-time.After(5 * ttl):
			t.Error("the lease is not lost")
		}
		select {
		case err := <-waited:
			wantRefused(t, err)
			if took := time.Since(begin); took < ttl {
				t.Errorf("who waited has given up after %v", took)
			}
		case <-time.After(5 * ttl):
			t.Fatal("the waiter continues to wait")
		}
		wantRefused(t, waiter.TryLock(t.Context()))
		if err := l.Unlock(t.Context()); !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("Unlock: %v", err)
		}
	})
}

// Whatever the client's own timeouts and retries are, no call waits longer than the OperationTimeout, and late commands are
// undone.
func TestOddClientOfASilentServer(t *testing.T) {
	t.Parallel()
	const timeout = 200 * time.Millisecond
	for name, s := range odd {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := start(t, 1)
			m := d.manager(t, s, redlock.Config{Expiry: time.Minute, OperationTimeout: timeout, Attempts: 1})
			acquire(t, m.NewLock("first")) // there is a connection
			d.proxies[0].Hold(redistest.ToServer)
			begin := time.Now()
			var q *redlock.QuorumError
			err := m.NewLock("key").TryLock(t.Context())
			if took := time.Since(begin); took > timeout+2*time.Second || !errors.As(err, &q) || q.Contended() {
				t.Errorf("TryLock took %v: %v", took, err)
			}
			d.proxies[0].Release(redistest.Both)
			d.wantFree(t, "key", soon)
		})
	}
}

// No call waits longer than the OperationTimeout, and no key is left.
func TestHookThatDelaysForTooLong(t *testing.T) {
	t.Parallel()
	const delay = 3 * time.Second
	onOneAndThree(t, func(t *testing.T, d *deployment) {
		slow := hooked(func() error { time.Sleep(delay); return nil }, unchanged)
		m := d.manager(t, slow, redlock.Config{Expiry: time.Minute, OperationTimeout: 100 * time.Millisecond, Attempts: 1})
		begin := time.Now()
		err := m.NewLock("key").TryLock(t.Context())
		if took := time.Since(begin); err == nil || took > delay {
			t.Errorf("TryLock took %v: %v", took, err)
		}
		time.Sleep(delay + time.Second) // the command is sent by then
		d.wantFree(t, "key", soon)
	})
}

// Very short leases still have one holder at a time. The test runs alone: on a busy machine every attempt times out, and undoing
// them keeps it busy.
func TestExpiryUnderTenMilliseconds(t *testing.T) {
	const contenders, atLeast, atMost = 4, 2 * time.Second, 30 * time.Second
	onOneAndThree(t, func(t *testing.T, d *deployment) {
		var locks []*redlock.Lock
		for range contenders {
			m := d.manager(t, withOptions(func(*redis.Options) {}), redlock.Config{OperationTimeout: 20 * time.Millisecond, Attempts: 1})
			locks = append(locks, m.NewLock("short", redlock.WithExpiry(9*time.Millisecond), redlock.WithAutoRenew(3*time.Millisecond)))
		}
		var acquired atomic.Int64
		var stop atomic.Bool
		var contending sync.WaitGroup
		defer contending.Wait()
		defer stop.Store(true)
		for _, l := range locks {
			contending.Go(func() {
				for !stop.Load() {
					holdFor(t, l, 5*time.Millisecond, &acquired)
					time.Sleep(2 * time.Millisecond)
					if acquired.Load() == 0 {
						time.Sleep(100 * time.Millisecond)
					}
				}
			})
		}
		for begin := time.Now(); time.Since(begin) < atLeast || acquired.Load() == 0; time.Sleep(200 * time.Microsecond) {
			wantOneHolder(t, locks)
			if time.Since(begin) > atMost {
				t.Fatal("nobody had it")
			}
		}
	})
}
