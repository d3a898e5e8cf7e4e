package measure

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// pairs locks and unlocks in Count goroutines, each with its own key, for the time of Window.
type pairs struct {
	task    Task
	mutexes []contender.Mutex
	watch   *redis.Client
	end     func() error
}

func startPairs(ctx context.Context, t Task) (Measurement, error) {
	s, watch, end, err := session(t)
	if err != nil {
		return nil, err
	}
	p := &pairs{task: t, watch: watch, end: end}
	for i := range t.Count {
		p.mutexes = append(p.mutexes, s.Mutex(fmt.Sprint("pair-", i)))
	}
	errs := make([]error, t.Count)
	p.each(func(i int, m contender.Mutex) {
		for n := 0; n < t.WarmUp && errs[i] == nil; n++ {
			errs[i] = pair(ctx, m)
		}
	})
	for _, err := range errs {
		if err != nil { // one of them tells enough
			return nil, errors.Join(err, end())
		}
	}
	return p, nil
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
	costs, err := startCosts(ctx, p.watch)
	if err != nil {
		return Result{}, err
	}
	p.each(func(_ int, m contender.Mutex) {
		n := int64(0)
		for time.Since(costs.begin) < p.task.Window {
			if err := pair(ctx, m); err != nil {
				failed.Add(1)
			} else {
				n++
			}
		}
		done.Add(n)
	})
	if done.Load() == 0 {
		return Result{}, fmt.Errorf("all of %d pairs failed", failed.Load())
	}
	values, err := costs.per(ctx, done.Load())
	if err != nil {
		return Result{}, err
	}
	values["failed"] = float64(failed.Load())
	return Result{Values: values}, nil
}

func (p *pairs) Close() error { return p.end() }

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

// steps measures each Lock and Unlock in one goroutine: Repeat times, or as often as possible in Window. Failed steps are
// included.
type steps struct {
	task    Task
	session contender.Session
	mutex   contender.Mutex
	keys    int // used so far
	watch   *redis.Client
	end     func() error
}

func startSteps(ctx context.Context, t Task) (Measurement, error) {
	s, watch, end, err := session(t)
	if err != nil {
		return nil, err
	}
	m := &steps{task: t, session: s, watch: watch, end: end}
	m.nextKey()
	for range t.WarmUp {
		if err := pair(ctx, m.mutex); err != nil {
			if m.nextKey(); m.keys > t.WarmUp/2 {
				return nil, errors.Join(err, end())
			}
		}
	}
	return m, nil
}

// nextKey follows a failure. A contender whose SET came after its release would otherwise lock itself out for the whole TTL.
func (s *steps) nextKey() {
	s.keys++
	s.mutex = s.session.Mutex(fmt.Sprint("steps-", s.keys))
}

func (s *steps) Round(ctx context.Context) (Result, error) {
	locks, unlocks, failed := make([]float64, 0, s.task.Repeat), make([]float64, 0, s.task.Repeat), 0.0
	costs, err := startCosts(ctx, s.watch)
	if err != nil {
		return Result{}, err
	}
	for ctx.Err() == nil && len(locks) < s.task.Repeat && (len(locks) == 0 || time.Since(costs.begin) < s.task.Window) {
		first := time.Now()
		err := s.mutex.TryLock(ctx)
		locks = append(locks, float64(time.Since(first)))
		if err != nil {
			failed++
			s.nextKey()
			continue
		}
		second := time.Now()
		err = s.mutex.Unlock(ctx)
		unlocks = append(unlocks, float64(time.Since(second)))
		if err != nil {
			failed++
		}
	}
	values, err := costs.per(ctx, int64(len(locks)))
	if err != nil {
		return Result{}, err
	}
	values["failed"] = failed
	return Result{Samples: map[string][]float64{"lock": locks, "unlock": unlocks}, Values: values}, nil
}

func (s *steps) Close() error { return s.end() }
