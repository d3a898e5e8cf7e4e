package cronjob

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"
)

func TestStopReachesTheRunOfARemovedJobAndATriggeredOne(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, time.Hour))
		for range 2 { // the first Stop does not end the second run
			w.must(r.scheduler.Trigger)
			if !r.status(t).Running {
				t.Fatalf("the status is %+v", r.status(t))
			}
			w.must(r.scheduler.Stop)
		}
		w.sleepUntil(61 * time.Minute)
		if err := r.scheduler.Forget(t.Context(), "job"); !errors.Is(err, ErrRunning) {
			t.Errorf("during a run the error is %v", err)
		}
		w.must(r.scheduler.Stop)
		if got := resultsOf(r.status(t)); !slices.Equal(got, []Result{Cancelled, Cancelled, Cancelled}) {
			t.Errorf("the results are %v", got)
		}
		w.must(r.scheduler.Forget)
	})
}

func TestStopEndsATickThatWaitsForItsTakeoverOrItsRetry(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 5*time.Minute)
		work := job.Run
		job.Retries, job.RetryDelay, job.Run = 1, 20*time.Minute, func(ctx context.Context, tick time.Time, fence uint64) error {
			return errors.Join(work(ctx, tick, fence), errors.New("no"))
		}
		r, operator := w.start(0, job), w.start(0)
		w.sleepUntil(61 * time.Minute)
		r.crash()
		w.must(operator.scheduler.Stop)
		w.start(0, job)
		w.sleepUntil(63 * time.Minute)
		if got := resultsOf(operator.status(t)); !slices.Equal(got, []Result{Cancelled}) {
			t.Errorf("the results are %v", got)
		}
		w.sleepUntil(130 * time.Minute)
		w.must(operator.scheduler.Stop)
		w.sleepUntil(179 * time.Minute)
		if w.wantRuns(time.Hour, 1, 2); operator.status(t).Problem != "failed: no" {
			t.Errorf("the status is %+v", operator.status(t))
		}
	})
}

func TestStopOfAnIdleJobChangesNothing(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, time.Minute))
		w.sleepUntil(59 * time.Minute)
		before := r.changes.Load()
		if w.must(r.scheduler.Stop); r.changes.Load() != before {
			t.Error("it wakes the replicas")
		}
		w.sleepUntil(62 * time.Minute)
		if got := resultsOf(r.status(t)); !slices.Equal(got, []Result{Succeeded}) {
			t.Errorf("the results are %v", got)
		}
	})
}
