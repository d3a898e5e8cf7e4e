package clients

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// odd are unusual clients with which a lease must work like with any other.
var odd = map[string]setup{
	"Protocol 2":            withOptions(func(o *redis.Options) { o.Protocol = 2 }),
	"Protocol 3":            withOptions(func(o *redis.Options) { o.Protocol = 3 }),
	"ContextTimeoutEnabled": withOptions(func(o *redis.Options) { o.ContextTimeoutEnabled = true }),
	"MaxRetries -1":         withOptions(func(o *redis.Options) { o.MaxRetries = -1 }),
	"MaxRetries 10":         withOptions(func(o *redis.Options) { o.MaxRetries = 10 }),
	"PoolSize 1":            withOptions(func(o *redis.Options) { o.PoolSize = 1 }),
	"no timeouts":           withOptions(func(o *redis.Options) { o.ReadTimeout, o.WriteTimeout = -1, -1 }),
	"a hook that delays":    hooked(func() error { time.Sleep(20 * time.Millisecond); return nil }, unchanged),
	"UniversalClient": func(t *testing.T, addr string) redlock.Node {
		return closing(t, redis.NewUniversalClient(&redis.UniversalOptions{Addrs: []string{addr}}))
	},
	"Ring of one": func(t *testing.T, addr string) redlock.Node {
		return closing(t, redis.NewRing(&redis.RingOptions{Addrs: map[string]string{"only": addr}}))
	},
}

func closing[C interface {
	redlock.Node
	Close() error
}](t *testing.T, c C) redlock.Node {
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestOddClients(t *testing.T) {
	t.Parallel()
	for name, s := range odd {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onOneAndThree(t, func(t *testing.T, d *deployment) {
				key := redistest.Key(t)
				wantLife(t, d.manager(t, s, patient), d.manager(t, s, patient), key, key+"-fence", d.disconnect)
				d.wantFree(t, key, soon)
			})
		})
	}
}

// The server has granted the lease, but the client does not get the answer. Either the lease is acquired, or the error says that
// the outcome is unknown. No key without a holder is left.
func TestOddClientThatLosesAReply(t *testing.T) {
	t.Parallel()
	for name, s := range odd {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := start(t, 1)
			for i, options := range [][]redlock.LockOption{nil, {redlock.WithQuorumFencing("fence")}} {
				m := d.manager(t, s, redlock.Config{Expiry: time.Minute, Attempts: 1})
				acquire(t, m.NewLock("first")) // there is a connection
				must.Succeed(t, d.servers[0].Client().Del(t.Context(), "first").Err())
				key := fmt.Sprintf("lost-reply-%d", i)
				d.proxies[0].CutOnReply(key)
				l := m.NewLock(key, options...)
				err := l.TryLock(t.Context())
				var q *redlock.QuorumError
				if err == nil {
					wantReleased(t, l.Unlock(t.Context()))
				} else if !errors.As(err, &q) || q.Contended() {
					t.Errorf("it is said to be held by somebody else: %v", err)
				}
				d.wantFree(t, key, soon)
			}
		})
	}
}

// Renewals wait for the connection, but not for too long.
func TestFiftyLeasesOverOneConnection(t *testing.T) {
	t.Parallel()
	const leases = 50
	onOneAndThree(t, func(t *testing.T, d *deployment) {
		one := withOptions(func(o *redis.Options) { o.PoolSize = 1 })
		m, other := d.manager(t, one, redlock.Config{Expiry: expiry, OperationTimeout: patient.OperationTimeout}), d.manager(t, one, patient)
		var held []*redlock.Lock
		for i := range leases {
			l := m.NewLock(fmt.Sprintf("lease-%d", i), redlock.WithAutoRenew(renewEvery))
			acquire(t, l)
			held = append(held, l)
		}
		wantRenewed(t, other, held...)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, l := range held {
			wantReleased(t, l.Unlock(ctx))
		}
	})
}
