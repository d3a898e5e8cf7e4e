package redlock_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// The servers are back right after the holder has given up, and then execute the renewals that were on their way.
func TestLostLeaseIsReleasedByUnlockOrAtTheEndOfItsTTL(t *testing.T) {
	for name, c := range map[string]struct{ work, wait time.Duration }{
		"the work stops":   {4 * time.Second, 4 * time.Second},
		"the work goes on": {time.Minute, 5500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				cfg := redlock.Config{Expiry: 15 * time.Second}
				p := w.instance(t, cfg)
				a, _ := delayed(p.Manager, redlock.WithAutoRenew(2*time.Second), redlock.WithRenewDeadline(10*time.Second))
				b, _ := delayed(w.instance(t, cfg).Manager)
				must.Succeed(t, a.TryLock(t.Context()))
				time.Sleep(3 * time.Second)
				p.each(func(l *bubble.Link) { l.Hold(bubble.ToServer) })
				<-a.Lost()
				p.each(func(l *bubble.Link) { l.Release(bubble.ToServer) })
				async(t, func() { time.Sleep(c.work); wantIs(t, a.Unlock(context.Background()), redlock.ErrLockLost) })
				wantLockAfter(t, b, c.wait)
			})
		})
	}
}

func TestHolderWithTooLowATokenIsAskedToRelease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		old, witness := delayed(w.instance(t, redlock.Config{}).Manager)
		wantRequest := func(l *redlock.Lock, want bool) {
			t.Helper()
			_, _, err := witness.Holder(t.Context(), 30*time.Second)
			must.Succeed(t, err)
			must.Succeed(t, l.Extend(t.Context(), 30*time.Second))
			synctest.Wait()
			if got := isClosed(l.ReleaseRequested()); got != want {
				t.Errorf("the holder of token %d is asked to release the lease: %v", l.FencingToken(), got)
			}
			mustRelease(t, l)
		}
		for range 3 {
			must.Succeed(t, old.TryLock(t.Context()))
			wantRequest(old, false)
		}
		w.del("k:term k:timer counter")
		newcomer, _ := delayed(w.instance(t, redlock.Config{}).Manager)
		must.Succeed(t, newcomer.TryLock(t.Context()))
		synctest.Wait()
		wantRequest(newcomer, true)

		wantLockAfter(t, newcomer, 0)
		if newcomer.FencingToken() != 4 {
			t.Errorf("the next token is %d, want 4", newcomer.FencingToken())
		}
		wantRequest(newcomer, false)
	})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
