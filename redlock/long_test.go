//go:build long

package redlock_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// What was sent before an outage is undone together when the node answers again.
func TestThousandsOfLateLeasesAreReleasedTogether(t *testing.T) {
	t.Parallel()
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Attempts: 1, Expiry: 5 * time.Minute})
		p.warmUp(t)
		p.links[0].Delay(bubble.Both, 5*time.Millisecond)
		p.links[0].Hold(bubble.ToServer)
		for _, err := range tryAll(t, p.locks(5000)) {
			wantIs(t, err, redlock.ErrNotAcquired)
		}
		time.Sleep(10 * time.Second)
		p.links[0].Release(bubble.ToServer)
		time.Sleep(10 * time.Millisecond)
		synctest.Wait()
		if n := len(w[0].Keys()); n < 400 { // how many depends on how the attempts fell into batches
			t.Fatalf("only %d late leases", n)
		}
		time.Sleep(2 * time.Second) // 200 round trips
		if n := len(w[0].Keys()); n > 0 {
			t.Errorf("%d keys are left after 2s", n)
		}
	})
}

// Fifteen hundred Locks wait for one key, and do not slow down other leases.
func TestManyWaitersForOneKey(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, w world) {
		const crowd = 1500
		p := w.instance(t, redlock.Config{Expiry: 3 * time.Second})
		p.each(func(l *bubble.Link) { l.Delay(bubble.Both, time.Millisecond) })
		renewed := p.NewLock("renewed", redlock.WithAutoRenew(time.Second))
		must.Succeed(t, renewed.TryLock(t.Context()))
		holder := p.NewLock("k", redlock.WithAutoRenew(time.Second))
		must.Succeed(t, holder.TryLock(t.Context()))

		acquired := make(chan *redlock.Lock)
		for range crowd {
			async(t, func() {
				l := p.NewLock("k")
				must.Succeed(t, l.Lock(t.Context()))
				acquired <- l
			})
		}
		time.Sleep(time.Minute)
		if !renewed.Held() || !holder.Held() {
			t.Fatal("a lease is lost")
		}
		other := p.NewLock("other")
		begin := time.Now()
		must.Succeed(t, other.Lock(t.Context()))
		mustRelease(t, other)
		if d := time.Since(begin); d > 100*time.Millisecond {
			t.Errorf("another key took %v", d)
		}
		before := w.commands()
		mustRelease(t, holder)
		for range crowd {
			mustRelease(t, <-acquired)
		}
		if n := (w.commands() - before) / crowd / len(w); n > 12 {
			t.Errorf("%d commands for each handover, on each server", n)
		}
	})
}

// A proxy closes every subscription. The Manager connects less and less often, and waiters poll.
func TestSubscriptionsThatEndAtOnceBecomeRare(t *testing.T) {
	t.Parallel()
	for name, after := range map[string]time.Duration{"at once": 0, "when they are confirmed": time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
				link := bubble.NewLink(w[0])
				var made atomic.Int64
				w[0].Server().SetPreHook(func(_ *server.Peer, cmd string, _ ...string) bool {
					if cmd == "SUBSCRIBE" {
						made.Add(1)
						time.AfterFunc(after, link.Break)
					}
					return after == 0 && cmd == "SUBSCRIBE"
				})
				subscriptions := link.Client(t)
				p := w.instance(t, redlock.Config{RetryDelay: 200 * time.Millisecond}, func(c *redis.Client) redlock.Node {
					return subscribedElsewhere{c, subscriptions}
				})
				holder, l := p.NewLock("k", redlock.WithAutoRenew(2*time.Second)), p.NewLock("k")
				must.Succeed(t, holder.TryLock(t.Context()))
				acquired := make(chan error, 1)
				async(t, func() { acquired <- l.Lock(t.Context()) })
				const long = 30 * time.Minute
				time.Sleep(long)
				if n := made.Load(); n < 20 || n > 60 {
					t.Errorf("%d subscriptions in %v", n, long)
				}
				released := time.Now()
				mustRelease(t, holder)
				must.Succeed(t, <-acquired)
				if d := time.Since(released); d > time.Second {
					t.Errorf("acquired %v after the release", d)
				}
			})
		})
	}
}
