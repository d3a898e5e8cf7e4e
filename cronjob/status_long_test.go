//go:build long || !race

package cronjob

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
)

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
