package cronjob

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestSuspendSkipsATickThatWaitsForTheEndOfARun(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.leaseDuration = longLease
		r := w.start(0, w.job(aligned(10*time.Minute), 12*time.Minute))
		w.sleepUntil(21 * time.Minute)
		w.must(r.scheduler.Suspend)
		w.sleepUntil(25 * time.Minute)
		if w.wantRuns(time.Minute, 10); r.metric("missed_total") != 0 {
			t.Error("the tick counts as missed")
		}
	})
}

func TestTickThatBeganBeforeSuspendIsTakenOverAndRetried(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, time.Minute)
		work := job.Run
		job.Retries, job.Run = 1, func(ctx context.Context, tick time.Time, fence uint64) error {
			return errors.Join(work(ctx, tick, fence), errors.New("no"))
		}
		first := w.start(0, job)
		w.sleepUntil(time.Hour + time.Second)
		w.must(first.scheduler.Suspend)
		first.crash()
		w.start(0, job)
		w.sleepUntil(65 * time.Minute)
		w.wantRuns(time.Hour, 1, 1, 1)
	})
}

func TestTriggerAfterSuspendGivesOneRunAndResumesNothing(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, 0))
		w.must(r.scheduler.Suspend)
		w.sleepUntil(10 * time.Minute)
		w.must(r.scheduler.Trigger)
		w.sleepUntil(61 * time.Minute)
		w.wantRuns(time.Minute, 10)
	})
}
