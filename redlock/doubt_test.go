package redlock_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// withShortRenewalPending runs f with a lease that has a renewal to two seconds in flight to every server, for another 250
// milliseconds.
func withShortRenewalPending(t *testing.T, f func(t *testing.T, w world, p *instance, l *redlock.Lock)) {
	t.Helper()
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: 10 * time.Second, OperationTimeout: 2 * time.Second})
		p.warmUp(t)
		l := p.NewLock("k", redlock.WithRenewDeadline(9*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(time.Second)
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 300*time.Millisecond) })
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		wantIs(t, l.Extend(ctx, 2*time.Second), redlock.ErrInconclusive)
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 0) })
		f(t, w, p, l)
	})
}

// wantKeysOutlastTheLease fails the test if the lease is valid for longer than a majority of its keys exist.
func wantKeysOutlastTheLease(t *testing.T, w world, l *redlock.Lock) {
	t.Helper()
	lasting := 0
	for _, s := range w {
		if s.TTL(l.Key()) >= time.Until(l.ValidUntil()) {
			lasting++
		}
	}
	if l.Held() && lasting <= len(w)/2 {
		t.Fatalf("valid for %v, and so long only on %d servers", time.Until(l.ValidUntil()), lasting)
	}
}

// A renewal to an hour is executed before a shorter one that was sent first, and answered after it. It does not prove that the
// lease lasts an hour.
func TestShorterRenewalAnsweredMeanwhile(t *testing.T) {
	withShortRenewalPending(t, func(t *testing.T, w world, p *instance, l *redlock.Lock) {
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, time.Second) })
		extended := make(chan error, 1)
		async(t, func() { extended <- l.Extend(t.Context(), time.Hour) })
		time.Sleep(50 * time.Millisecond)
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 0) })
		for _, s := range w {
			if s.TTL("k") < 59*time.Minute {
				t.Fatalf("the longer one has not been executed first: %v", s.TTL("k"))
			}
		}
		time.Sleep(300 * time.Millisecond)
		for _, s := range w {
			if s.TTL("k") > 2*time.Second {
				t.Fatalf("the shorter one has not been executed second: %v", s.TTL("k"))
			}
		}
		for range 1000 {
			time.Sleep(10 * time.Millisecond)
			wantKeysOutlastTheLease(t, w, l)
		}
		if err := <-extended; err != nil && !errors.Is(err, redlock.ErrInconclusive) {
			t.Error(err)
		} else if err == nil && time.Until(l.ValidUntil()) < 59*time.Minute {
			t.Errorf("the error is nil, and the lease is valid for %v", time.Until(l.ValidUntil()))
		}
	})
}

// When the shorter renewal has been answered, it can no longer shorten the lease.
func TestLateAnswerToAShorterRenewalLiftsItsLimit(t *testing.T) {
	withShortRenewalPending(t, func(t *testing.T, w world, p *instance, l *redlock.Lock) {
		time.Sleep(500 * time.Millisecond)
		must.Succeed(t, l.Extend(t.Context(), time.Hour))
		if left := time.Until(l.ValidUntil()); left < 59*time.Minute {
			t.Errorf("valid for %v", left)
		}
		wantKeysOutlastTheLease(t, w, l)
	})
}

// Until then, a longer renewal is confirmed, but does not extend the validity.
func TestPendingShorterRenewalLimitsALongerOne(t *testing.T) {
	withShortRenewalPending(t, func(t *testing.T, w world, p *instance, l *redlock.Lock) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		wantIs(t, l.Extend(ctx, time.Hour), redlock.ErrInconclusive)
		if left := time.Until(l.ValidUntil()); left > 2*time.Second {
			t.Errorf("valid for %v", left)
		}
		for range 300 {
			time.Sleep(10 * time.Millisecond)
			wantKeysOutlastTheLease(t, w, l)
		}
	})
}
