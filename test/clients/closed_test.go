package clients

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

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

// While a majority of clients works, no lease is affected.
func TestClosedClientOfOneServer(t *testing.T) {
	t.Parallel()
	d := start(t, 3)
	plain := withOptions(func(*redis.Options) {})
	closed := newClient(t, d.proxies[0].Addr(), func(*redis.Options) {})
	m := newManager(t, patient, closed, plain(t, d.proxies[1].Addr()), plain(t, d.proxies[2].Addr()))
	key := redistest.Key(t)
	wantLife(t, m, d.manager(t, plain, patient), key, key+"-fence", func() { must.Succeed(t, closed.Close()) })
	d.wantFree(t, key, expiry+soon)
}
