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

// severed are the ways in which a network can fail.
var severed = map[string]func(*bubble.Link){
	"cut":           (*bubble.Link).Cut,
	"silent":        (*bubble.Link).Silence,
	"replies lost":  func(l *bubble.Link) { l.Drop(bubble.ToClient) },
	"commands held": func(l *bubble.Link) { l.Hold(bubble.ToServer) },
	"replies held":  func(l *bubble.Link) { l.Hold(bubble.ToClient) },
}

func restore(l *bubble.Link) {
	l.Delay(bubble.Both, 0)
	l.Mend()
}

// A renewal without an answer is bounded by the current validity, because it may never be executed.
func TestRenewalInFlightIsBoundedByTheOldValidity(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: 2 * time.Second, OperationTimeout: 5 * time.Second})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		until := l.ValidUntil()
		time.Sleep(time.Second)
		p.each(func(l *bubble.Link) { l.Drop(bubble.ToClient) }) // the servers renew, and nobody hears of it
		err := l.Extend(t.Context(), time.Hour)
		wantIs(t, err, redlock.ErrLockLost)
		if d := time.Since(until); d > time.Millisecond || !isLost(l) {
			t.Errorf("Extend returned %v after the old validity, lost %v", d, isLost(l))
		}
		p.each(restore)
		time.Sleep(10 * time.Second)
		w.wantFree(t, "k") // although renewed to an hour
	})
}

func TestLeaseWithoutRenewalEnds(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		l := w.instance(t, redlock.Config{Expiry: 10 * time.Second}).NewLock("k")
		begin := time.Now()
		must.Succeed(t, l.TryLock(t.Context()))
		ctx, cancel := l.Context(t.Context())
		defer cancel()
		if want := begin.Add(9898 * time.Millisecond); !l.ValidUntil().Equal(want) {
			t.Errorf("valid until %v, want %v", l.ValidUntil(), want)
		}
		time.Sleep(9897 * time.Millisecond)
		if !l.Held() || ctx.Err() != nil {
			t.Error("lost too early")
		}
		<-l.Lost()
		<-ctx.Done()
		if d := time.Since(begin); d != 9898*time.Millisecond {
			t.Errorf("reported after %v", d)
		}
		if context.Cause(ctx) != redlock.ErrLockLost || l.Held() {
			t.Errorf("cause %v, held %v", context.Cause(ctx), l.Held())
		}
		synctest.Wait()
		w.wantFree(t, "k")
		wantIs(t, l.Unlock(t.Context()), redlock.ErrLockLost)
	})
}

// A renewal without an answer may be executed after a later, longer one.
func TestLateShorterRenewalDoesNotOutdateTheHolder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: 10 * time.Second})
		l := p.NewLock("k", redlock.WithRenewDeadline(9*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(time.Second)
		// Given a renewal to two seconds in flight,
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 1500*time.Millisecond) })
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		async(t, func() { _ = l.Extend(ctx, 2*time.Second) })
		time.Sleep(600 * time.Millisecond)
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 0) })
		// when a renewal to a minute overtakes it,
		_ = l.Extend(t.Context(), time.Minute)
		// then the lease is never held while a majority does not have it.
		for range 7000 {
			time.Sleep(10 * time.Millisecond)
			if l.Held() && w.holding("k") < len(w)/2+1 {
				t.Fatalf("held until %v, and only on %d servers", l.ValidUntil(), w.holding("k"))
			}
		}
	})
}

func TestNextRenewalReportsADeletedKey(t *testing.T) {
	for name, act := range map[string]func(world){
		"deleted": func(w world) {
			for _, s := range w[:len(w)/2+1] {
				s.Del("k")
			}
		},
		"flushed": func(w world) {
			for _, s := range w {
				s.FlushAll()
			}
		},
		"overwritten": func(w world) {
			for _, s := range w {
				_ = s.Set("k", "something else")
			}
		},
		"another type": func(w world) {
			for _, s := range w {
				s.Del("k")
				_, _ = s.Push("k", "a list")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				l := w.instance(t, redlock.Config{Expiry: 10 * time.Second}).NewLock("k", redlock.WithAutoRenew(time.Second))
				must.Succeed(t, l.TryLock(t.Context()))
				time.Sleep(1500 * time.Millisecond)
				begin := time.Now()
				act(w)
				<-l.Lost()
				if d := time.Since(begin); d > 510*time.Millisecond {
					t.Errorf("reported after %v", d)
				}
				time.Sleep(time.Minute)
				if n := w.holding("k"); (name == "deleted" || name == "flushed") && n > 0 {
					t.Errorf("the lease was created again on %d servers", n)
				} else if (name == "overwritten" || name == "another type") && n != len(w) {
					t.Errorf("what others put there is left on %d servers only", n)
				}
			})
		})
	}
}
