package redlock_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func doNothing(context.Context) error { return nil }

// concurrently calls f in n goroutines, and returns its errors and how long the slowest call took.
func concurrently(n int, f func() error) (errs []error, took time.Duration) {
	errs, begin := make([]error, n), time.Now()
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { errs[i] = f() })
	}
	wg.Wait()
	return errs, time.Since(begin)
}

func TestMaxWaitEndsWithTheAnswerOfRedis(t *testing.T) {
	const operationTimeout = 500 * time.Millisecond
	for name, c := range map[string]struct {
		fault       func(*bubble.Link)
		isContended bool
		extra       time.Duration
	}{
		"held":    {func(*bubble.Link) {}, true, 0},
		"refused": {(*bubble.Link).Cut, false, operationTimeout},
		"silent":  {(*bubble.Link).Silence, false, operationTimeout},
	} {
		for _, limit := range []time.Duration{0, time.Nanosecond, 2 * time.Second} {
			t.Run(name+"/"+limit.String(), func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, w world) {
					must.Succeed(t, w.instance(t, redlock.Config{}).NewLock("k").TryLock(t.Context()))
					p := w.instance(t, redlock.Config{})
					p.each(c.fault)
					errs, took := concurrently(10, func() error { return p.Do(t.Context(), "k", doNothing, redlock.WithMaxWait(limit)) })
					for _, err := range errs {
						wantIs(t, err, redlock.ErrNotAcquired)
						if quorumError(t, err).Contended() != c.isContended || errors.Is(err, context.DeadlineExceeded) {
							t.Errorf("the error is %v", err)
						}
					}
					if took < limit || took > limit+c.extra+10*time.Millisecond {
						t.Errorf("the calls took %v", took)
					}
					p.each((*bubble.Link).Mend)
					time.Sleep(5 * time.Second)
				})
			})
		}
	}
}

func TestMaxWaitDoesNotLimitTheWork(t *testing.T) {
	for _, limit := range []time.Duration{0, 2 * time.Second} {
		inVirtualTime(t, func(t *testing.T, w world) {
			holder := w.instance(t, redlock.Config{}).NewLock("k")
			must.Succeed(t, holder.TryLock(t.Context()))
			async(t, func() {
				time.Sleep(limit / 2)
				mustRelease(t, holder)
			})
			time.Sleep(time.Millisecond)
			p := w.instance(t, redlock.Config{})
			p.each(func(l *bubble.Link) { l.Delay(bubble.Both, 5*time.Millisecond) })
			must.Succeed(t, p.Do(t.Context(), "k", func(ctx context.Context) error {
				time.Sleep(time.Minute)
				return ctx.Err()
			}, redlock.WithMaxWait(limit)))
		})
	}
}

// Each process is closest to another node, so that they split the nodes. The work must not be skipped by all.
func TestOneOfThoseThatDoNotWaitDoesTheWork(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		bubble.SeedJitter(t, 1)
		var runs atomic.Int32
		for near := range w {
			p := w.instance(t, redlock.Config{})
			p.warm(t)
			p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 100*time.Microsecond) })
			p.links[near].Delay(bubble.ToServer, 0)
			async(t, func() {
				time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
				_ = p.Do(t.Context(), "k", func(context.Context) error {
					runs.Add(1)
					time.Sleep(time.Second)
					return nil
				}, redlock.WithMaxWait(0), redlock.WithMetadata("m"))
			})
		}
		time.Sleep(2 * time.Minute)
		if runs.Load() != 1 {
			t.Errorf("the work has run %d times", runs.Load())
		}
	})
}

func TestMaxWaitAlsoLimitsTheWaitForABusyHandle(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		p.each(func(l *bubble.Link) { l.Delay(bubble.Both, 10*time.Millisecond) })
		l := p.NewLock("k", redlock.WithMaxWait(time.Millisecond))
		async(t, func() { must.Succeed(t, l.TryLock(t.Context())) })
		time.Sleep(time.Millisecond)
		wantIs(t, l.Lock(t.Context()), redlock.ErrBusy)
		time.Sleep(time.Second)
	})
}

func TestNegativeMaxWaitIsRefused(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		err := w.instance(t, redlock.Config{}).Do(t.Context(), "k", doNothing, redlock.WithMaxWait(-time.Second))
		if err == nil || !strings.Contains(err.Error(), "WithMaxWait is -1s: it must not be negative") {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestAllWaitersLearnWhyTheLastAttemptFailed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		must.Succeed(t, w.instance(t, redlock.Config{}).NewLock("k").TryLock(t.Context()))
		p := w.instance(t, redlock.Config{})
		wantAll := func(isContended bool) {
			t.Helper()
			errs, _ := concurrently(10, func() error {
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				return p.Do(ctx, "k", doNothing)
			})
			for _, err := range errs {
				if wantIs(t, err, context.DeadlineExceeded); quorumError(t, err).Contended() != isContended {
					t.Errorf("the error is %v", err)
				}
			}
		}
		wantAll(true)
		p.each((*bubble.Link).Cut)
		wantAll(false)
		p.each((*bubble.Link).Mend)
		time.Sleep(5 * time.Second)
	})
}

func TestWaiterBehindANewHolderIsNotToldOfAPastOutage(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		p.each((*bubble.Link).Cut)
		got := startWaiter(t, p.NewLock("k"))
		time.Sleep(time.Second)
		time.AfterFunc(time.Second, p.links[0].Mend)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := p.NewLock("k").Lock(ctx); !quorumError(t, err).Contended() {
			t.Errorf("the error is %v", err)
		}
		awaitAcquired(t, got, time.Second)
	})
}
