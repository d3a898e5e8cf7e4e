package redlock_test

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// Each node is away for longer than the TTL, and the next one goes before a majority can have confirmed a renewal.
func TestRollingRestartCostsNoLease(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: 15 * time.Second})
		l, _ := delayed(p.Manager, redlock.WithAutoRenew(2*time.Second), redlock.WithRenewDeadline(10*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(time.Second)
		for _, link := range p.links {
			link.Cut()
			time.Sleep(20 * time.Second)
			link.Mend()
			time.Sleep(200 * time.Millisecond)
		}
		time.Sleep(3 * time.Second)
		if !l.Held() || w.holding("k") != 3 {
			t.Errorf("%d nodes have the lease: %v", w.holding("k"), l.Err())
		}
	})
}

func TestLeaseThatNoNodeConfirmsIsNotHealed(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithAutoRenew(2*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(time.Second)
		w.del("k")
		p.links[1].Cut()
		p.links[2].Cut()
		time.Sleep(5 * time.Second)
		w.wantFree(t, "k")
	})
}

// The third node has refused the lease, and no renewal has put it there yet.
func TestEmptyNodeCanEndATermBeforeItsFirstRenewal(t *testing.T) {
	for _, isRenewed := range []bool{false, true} {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			must.Succeed(t, w[2].Set("k", "a contender"))
			l := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithAutoRenew(time.Second))
			must.Succeed(t, l.TryLock(t.Context()))
			time.Sleep(time.Millisecond)
			w[2].Del("k")
			if isRenewed {
				time.Sleep(1500 * time.Millisecond)
			}
			w[0].FlushAll()
			time.Sleep(5 * time.Second)
			if l.Held() != isRenewed {
				t.Errorf("renewed before: %v; held: %v", isRenewed, l.Held())
			}
		})
	}
}
