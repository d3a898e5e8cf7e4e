package redlock_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestLongerExtendDoesNotOutlastTheLockDelay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		cfg := redlock.Config{Expiry: time.Second}
		a, _ := delayed(w.instance(t, cfg).Manager)
		b, _ := delayed(w.instance(t, cfg).Manager)
		wantLockAfter(t, a, 0)
		wantIs(t, b.TryLock(t.Context()), redlock.ErrNotAcquired)
		must.Succeed(t, a.Extend(t.Context(), 20*time.Second))
		synctest.Wait()
		for _, s := range w {
			s.FlushAll()
		}
		if wantLockAfter(t, b, time.Second); a.Held() {
			t.Error("both hold the lease")
		}
	})
}

func TestLongerExtendDoesNotOutlastTheRestartGuard(t *testing.T) {
	const ttl = time.Second
	l := newSite(t, 1).manager(t, redlock.Config{Expiry: ttl, OperationTimeout: ttl, RestartGuard: true}).NewLock("k")
	must.Succeed(t, l.Lock(t.Context()))
	must.Succeed(t, l.Extend(t.Context(), time.Minute))
	if left := time.Until(l.ValidUntil()); left > ttl {
		t.Errorf("the lease is valid for %v, and a restarted node counts after %v", left, ttl)
	}
}

// holderCalls are the calls that need the lease, and leave it held.
var holderCalls = map[string]func(context.Context, *redlock.Lock) error{
	"Extend":      func(ctx context.Context, l *redlock.Lock) error { return l.Extend(ctx, 30*time.Second) },
	"SetMetadata": func(ctx context.Context, l *redlock.Lock) error { return l.SetMetadata(ctx, "new") },
	"Store":       func(ctx context.Context, l *redlock.Lock) error { return l.Store(ctx, "value", "new", 0) },
	"Supersede":   func(ctx context.Context, l *redlock.Lock) error { return l.Supersede(ctx, 7) },
}

func TestEveryCallThatFindsTheLeaseGoneEndsIt(t *testing.T) {
	for name, call := range holderCalls {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				l := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithQuorumFencing("counter"))
				wantLockAfter(t, l, 0)
				work, cancel := l.Context(t.Context())
				defer cancel()
				w[:len(w)/2+1].del("k")
				wantIs(t, call(t.Context(), l), redlock.ErrLockLost)
				wantIs(t, context.Cause(work), redlock.ErrLockLost)
				if l.Held() || !isLost(l) || redlock.ReasonForLoss(l.Err()) != redlock.LossGone {
					t.Errorf("held: %v, lost: %v, because of %v", l.Held(), isLost(l), l.Err())
				}
				synctest.Wait()
				w.wantFree(t, "k")
			})
		})
	}
}

func TestAnotherKeyOfTheWrongTypeIsNoLoss(t *testing.T) {
	s := newSite(t, 1)
	admin := s.servers[0].Client()
	l := s.manager(t, redlock.Config{}).NewLock("k", redlock.WithQuorumFencing("counter"))
	must.Succeed(t, l.TryLock(t.Context()))
	for name, key := range map[string]string{"Store": "value", "Supersede": "counter"} {
		must.Succeed(t, admin.Del(t.Context(), key).Err())
		must.Succeed(t, admin.HSet(t.Context(), key, "a", "b").Err())
		if err := holderCalls[name](t.Context(), l); err == nil || errors.Is(err, redlock.ErrLockLost) || !l.Held() {
			t.Errorf("%s returns %v; held: %v", name, err, l.Held())
		}
	}
}

func TestRequestedReleaseFailsNoCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		m := w.instance(t, redlock.Config{}).Manager
		a, _ := delayed(m)
		b, _ := delayed(m)
		wantLockAfter(t, a, 0)
		must.Succeed(t, m.RequestRelease(t.Context(), "k"))
		for name, call := range holderCalls {
			if err := call(t.Context(), a); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		must.Succeed(t, a.UnlockAfter(t.Context(), 5*time.Second))
		wantLockAfter(t, b, 5*time.Second)
	})
}

func TestUnlockAfterReportsALeaseThatIsGone(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		l := w.instance(t, redlock.Config{}).NewLock("k")
		wantLockAfter(t, l, 0)
		w.del("k")
		if err := l.UnlockAfter(t.Context(), time.Second); !quorumError(t, err).Gone() || l.Held() {
			t.Errorf("the error is %v; held: %v", err, l.Held())
		}
	})
}

func TestLoadPrefersAnEmptyValueToAnOlderOne(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		ctx, p := t.Context(), w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithQuorumFencing("counter"))
		must.Succeed(t, l.Lock(ctx))
		must.Succeed(t, l.Store(ctx, "value", "older", 0))
		synctest.Wait()
		p.links[0].Cut()
		must.Succeed(t, l.Store(ctx, "value", "", 0))

		reader := w.instance(t, redlock.Config{})
		reader.links[0].Delay(bubble.Both, time.Millisecond) // the node that is behind answers second
		reader.links[1].Cut()
		if value, _, err := reader.Load(ctx, "value"); value != "" || err != nil {
			t.Errorf("Load returns %q, %v", value, err)
		}
	})
}

// A limit that WithLockDelay documents. Other keys for one of the two would hide its delay from older processes.
func TestLocksThatDifferOnlyInTheEndingLeaseShareALockDelay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		m := w.instance(t, redlock.Config{Attempts: 1}).Manager
		lock := func(key string) *redlock.Lock {
			return m.NewLock(key, redlock.WithLockDelay(m.NewWitness(key, "", logr.Logger{})))
		}
		x := lock("x")
		wantLockAfter(t, x, 0)
		wantLockAfter(t, lock("x:lock"), 0)
		if err := lock("x:lease").TryLock(t.Context()); redlock.DelayOf(err) == 0 {
			t.Errorf("beside x, x:lease gets %v", err)
		}
		mustRelease(t, x)
		wantLockAfter(t, lock("x:lease"), 0)
	})
}
