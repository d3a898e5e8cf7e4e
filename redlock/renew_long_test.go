//go:build long || !race

package redlock_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestLossIsReportedBeforeTheFirstKeyExpires(t *testing.T) {
	t.Parallel()
	for name, sever := range severed {
		for _, after := range []time.Duration{100 * time.Millisecond, 2950 * time.Millisecond, 3 * time.Second, 10 * time.Second} {
			t.Run(fmt.Sprintf("%s after %v", name, after), func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, w world) { testLossIsReported(t, w, sever, after) })
			})
		}
	}
}

func testLossIsReported(t *testing.T, w world, sever func(*bubble.Link), after time.Duration) {
	// Given a holder and a waiter,
	cfg := redlock.Config{Expiry: 10 * time.Second}
	us, them := w.instance(t, cfg), w.instance(t, cfg)
	l, successor := us.NewLock("k", redlock.WithAutoRenew(3*time.Second)), them.NewLock("k")
	must.Succeed(t, l.TryLock(t.Context()))
	ctx, cancel := l.Context(t.Context())
	defer cancel()
	synctest.Wait()
	var got time.Time
	async(t, func() {
		if err := successor.Lock(t.Context()); err != nil {
			t.Error(err)
		}
		got = time.Now()
	})
	time.Sleep(after)
	// when the holder is disconnected for good,
	until := l.ValidUntil()
	us.each(sever)
	<-l.Lost()
	// then the loss is reported when the validity ends, while every key still exists,
	lost := time.Now()
	if lost.After(until.Add(3*time.Second)) || l.Held() || !l.ValidUntil().IsZero() {
		t.Errorf("lost %v after the end of validity, held %v", lost.Sub(until), l.Held())
	}
	synctest.Wait()
	if context.Cause(ctx) != redlock.ErrLockLost {
		t.Errorf("the context's cause is %v", context.Cause(ctx))
	}
	if n := w.holding("k"); n < len(w)/2+1 {
		t.Errorf("the loss is reported when the key is left on %d servers", n)
	}
	// and before another client acquires.
	time.Sleep(25 * time.Second)
	synctest.Wait()
	if !got.After(lost) {
		t.Errorf("acquired by somebody else at %v, lost at %v", got, lost)
	}
	if !successor.Held() && got.IsZero() {
		t.Error("nobody took over")
	}
	us.each(restore)
}
