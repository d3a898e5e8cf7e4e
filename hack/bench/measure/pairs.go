package measure

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// firstPairs are not counted, because they load scripts and open connections.
const firstPairs = 20

// pairs locks and unlocks in Count goroutines, each with its own key, for the time of Window.
type pairs struct {
	task    Task
	mutexes []contender.Mutex
	session contender.Session
}

func startPairs(ctx context.Context, t Task) (Measurement, error) {
	s, err := contender.Open(t.Contender, t.Settings)
	if err != nil {
		return nil, err
	}
	p := &pairs{task: t, session: s}
	for i := range t.Count {
		p.mutexes = append(p.mutexes, s.Mutex(fmt.Sprint("pair-", i)))
	}
	errs := make([]error, t.Count)
	p.each(func(i int, m contender.Mutex) {
		errs[i] = runFirstPairs(ctx, m)
	})
	for _, err := range errs {
		if err != nil { // one of them tells enough
			return nil, errors.Join(err, s.Close())
		}
	}
	return p, nil
}

// runFirstPairs returns an error only if no pair succeeds. On Redlock, a late command of redsync can block its own next attempt.
func runFirstPairs(ctx context.Context, m contender.Mutex) error {
	err := pair(ctx, m)
	for range firstPairs - 1 {
		if pair(ctx, m) == nil {
			err = nil
		}
	}
	return err
}

func (p *pairs) each(work func(i int, m contender.Mutex)) {
	var wg sync.WaitGroup
	for i, m := range p.mutexes {
		wg.Go(func() { work(i, m) })
	}
	wg.Wait()
}

func (p *pairs) Round(ctx context.Context) (Result, error) {
	var done, failed atomic.Int64
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	begin := time.Now()
	p.each(func(_ int, m contender.Mutex) {
		n := int64(0)
		for time.Since(begin) < p.task.Window {
			if err := pair(ctx, m); err != nil {
				failed.Add(1)
			} else {
				n++
			}
		}
		done.Add(n)
	})
	elapsed, n := time.Since(begin), float64(done.Load())
	runtime.ReadMemStats(&after)
	if n == 0 {
		return Result{}, fmt.Errorf("all of %d pairs failed", failed.Load())
	}
	return Result{Values: map[string]float64{
		"ns/op":     float64(elapsed) / n,
		"allocs/op": float64(after.Mallocs-before.Mallocs) / n,
		"B/op":      float64(after.TotalAlloc-before.TotalAlloc) / n,
		"failed":    float64(failed.Load()),
	}}, nil
}

func (p *pairs) Close() error { return p.session.Close() }

// pair locks and unlocks with a context that cannot end, such as context.Background.
func pair(ctx context.Context, m contender.Mutex) error {
	ctx = context.WithoutCancel(ctx)
	if err := m.TryLock(ctx); err != nil {
		return fmt.Errorf("lock: %w", err)
	}
	if err := m.Unlock(ctx); err != nil {
		return fmt.Errorf("unlock: %w", err)
	}
	return nil
}
