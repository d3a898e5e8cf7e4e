package cronjob

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func resultsOf(s Status) (results []Result) {
	for _, r := range s.Runs {
		results = append(results, r.Result)
	}
	return results
}

func TestStatusHasEachRunWithItsResult(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := Job{Name: "job", Schedule: hourly, Run: func(ctx context.Context, tick time.Time, _ uint64) error {
			if backoff.Sleep(ctx, 5*time.Minute); tick.Sub(w.midnight) == 2*time.Hour {
				return errors.New("no disk")
			}
			return ctx.Err()
		}}
		r, operator := w.start(0, job), w.start(0)
		if s := operator.status(t); s.Running || len(s.Runs) != 0 || !s.NextTick.Equal(w.midnight.Add(time.Hour)) {
			t.Errorf("before the first tick the status is %+v", s)
		}
		w.sleepUntil(130 * time.Minute)
		s := operator.status(t)
		if s.Problem != "failed: no disk" || s.Runs[1].Error != "no disk" || !s.LastSuccess.Equal(w.midnight.Add(65*time.Minute)) {
			t.Errorf("after a failure the status is %+v", s)
		}
		for i, end := range []func(*replica){func(r *replica) { r.stop() }, (*replica).crash} {
			w.sleepUntil(time.Duration(3+i)*time.Hour + time.Minute)
			end(r)
			time.Sleep(time.Minute)
			if s := operator.status(t); s.Running || s.Runs[len(s.Runs)-1].Result != Interrupted || s.Problem == "" {
				t.Errorf("without a replica the status is %+v", s)
			}
			r = w.start(0, job)
		}
		time.Sleep(time.Minute)
		s = operator.status(t)
		if want := []Result{Succeeded, Failed, Interrupted, Succeeded, Interrupted, Running}; !slices.Equal(resultsOf(s), want) {
			t.Errorf("the results are %v, want %v", resultsOf(s), want)
		}
		if first := s.Runs[0]; !s.Running || first.End.Sub(first.Start) != 5*time.Minute || first.Identity == "" || first.Fence == 0 {
			t.Errorf("the status is %+v", s)
		}
	})
}

func TestEveryReplicaHearsOfTheStartAndTheEndOfARun(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 2*time.Minute)
		replicas := []*replica{w.start(0, job), w.start(0, job), w.start(-time.Second, job)}
		for _, change := range []struct{ at, heardWithin time.Duration }{{time.Hour, 2 * time.Second}, {62 * time.Minute, 100 * time.Millisecond}} {
			w.sleepUntil(change.at - time.Millisecond)
			for _, r := range replicas {
				r.changes.Store(0)
			}
			w.sleepUntil(change.at + change.heardWithin)
			for i, r := range replicas {
				if r.changes.Load() == 0 {
					t.Errorf("replica %d has not heard of the change at %v", i, change.at)
				}
			}
		}
	})
}

func TestOnChangeThatBlocksDelaysNoRun(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		cfg := w.start(0).scheduler.cfg
		cfg.OnChange = func(ctx context.Context, _ string) { <-ctx.Done() }
		s, _ := New(cfg, w.job(hourly, 0))
		ctx, cancel := context.WithTimeout(t.Context(), 130*time.Minute)
		defer cancel()
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
		w.wantRuns(time.Hour, 1, 2)
	})
}

func TestSetInAnOutageCallsOnChangeNoMoreOften(t *testing.T) { // a reconciler would wake itself for ever
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, 0))
		r.each((*bubble.Link).Cut)
		w.sleepUntil(10 * time.Minute)
		before := r.changes.Load()
		for range 50 {
			setOn(t, w.job(hourly, 0), r)
			time.Sleep(time.Second)
		}
		if n := r.changes.Load() - before; n > 1 {
			t.Errorf("%d calls", n)
		}
	})
}
