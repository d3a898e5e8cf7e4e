//go:build long || !race

package redlock_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// A server that was frozen reads its connections in any order. So it can execute a release before a SET that came earlier.
func TestReleaseThatOvertakesTheSetOfAFrozenNodeIsRepeated(t *testing.T) {
	const ttl, ot = 20 * time.Second, 200 * time.Millisecond
	const shortest = ttl*3/2 + 7*time.Millisecond                      // no release is sent at the very moment when the node continues,
	for frozen := shortest; frozen < shortest+2*ot; frozen += ot / 4 { // but for some of these times one is in flight
		t.Run(frozen.String(), func(t *testing.T) {
			inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
				c, old, fresh, reconnect := w.reconnecting(t, 0)
				m := manager(t, []redlock.Node{c}, redlock.Config{Expiry: ttl, OperationTimeout: ot, Attempts: 1})
				use(t, m)
				reconnect()
				old.Hold(bubble.ToServer)
				fresh.Hold(bubble.ToServer)
				wantIs(t, m.NewLock("k").TryLock(t.Context()), redlock.ErrNotAcquired)
				time.Sleep(frozen)
				fresh.Release(bubble.ToServer)
				synctest.Wait()
				w.wantFree(t, "k")
				old.Release(bubble.ToServer)
				w.wantSoonDeleted(t, 0)
			})
		})
	}
}

// A renewal with a short TTL arrives after more than a TTL. It must not shorten a lease that counts as held for longer.
func TestShortRenewalThatArrivesVeryLateEndsNoLease(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		us, them := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{Attempts: 1})
		l := us.NewLock("k", redlock.WithAutoRenew(10*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		us.links[0].Delay(bubble.ToServer, 45*time.Second)
		must.Succeed(t, l.Extend(t.Context(), 2*time.Second))
		us.links[0].Delay(bubble.ToServer, 0)
		time.Sleep(21 * time.Second)
		us.links[2].Silence()
		them.links[1].Silence()
		for range 200 {
			time.Sleep(500 * time.Millisecond)
			if them.NewLock("k").TryLock(t.Context()) == nil {
				if l.Held() {
					t.Errorf("there are two holders; the first one is valid for %v", time.Until(l.ValidUntil()))
				}
				break
			}
		}
		us.links[2].Mend()
		them.links[1].Mend()
	})
}
