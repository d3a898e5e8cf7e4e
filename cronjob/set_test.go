package cronjob

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

func setOn(t *testing.T, job Job, replicas ...*replica) {
	t.Helper()
	began := time.Now()
	for _, r := range replicas {
		if err := r.scheduler.Set(job); err != nil {
			t.Fatal(err)
		}
	}
	if took := time.Since(began); took != 0 {
		t.Errorf("Set takes %v", took)
	}
}

func TestSettingTheSameJobAgainSendsNothingAndKeepsThePhase(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(Every(time.Hour), 0))
		time.Sleep(time.Minute)
		before := w.commandCount()
		for range 50 {
			setOn(t, w.job(Every(time.Hour), 0), r)
			time.Sleep(time.Minute)
		}
		if n := w.commandCount() - before; n > idleCommands(50*time.Minute) {
			t.Errorf("%d commands", n)
		}
		if err := r.scheduler.Set(Job{Name: "job"}); err == nil {
			t.Error("a job without a schedule is accepted")
		}
		w.sleepUntil(130 * time.Minute)
		w.wantRuns(time.Hour, 1, 2)
	})
}

func TestRemovedJobEndsItsRunAndBeginsNoMore(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.leaseDuration = longLease
		r := w.start(0, w.job(hourly, 10*time.Minute))
		w.sleepUntil(65 * time.Minute)
		r.scheduler.Remove("job")
		r.scheduler.Remove("another")
		w.sleepUntil(150 * time.Minute)
		if w.wantRuns(time.Hour, 1); r.lastRun(t).Outcome != runs.Succeeded || r.metric("blocked") != -1 {
			t.Error("the run has not succeeded, or the job still has metrics")
		}
		setOn(t, w.job(hourly, 0), r) // it continues where it has stopped
		w.sleepUntil(190 * time.Minute)
		w.wantRuns(time.Hour, 1, 2, 3)
	})
}

func TestTickJustAfterSinceRunsThoughNoReplicaKnewTheJob(t *testing.T) {
	for age, want := range map[time.Duration][]time.Duration{2 * time.Minute: {5}, 5 * time.Hour: nil} {
		t.Run(fmt.Sprint(age), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				w.sleepUntil(5*time.Hour + time.Minute)
				job := w.job(hourly, 0)
				job.Since = time.Now().Add(-age) // Redis may have lost the runs of an old job
				w.start(0, job)
				time.Sleep(time.Minute)
				w.wantRuns(time.Hour, want...)
			})
		})
	}
}

func TestRetriesEnd(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := Job{Name: "job", Schedule: hourly, Retries: 2, Run: func(context.Context, time.Time, uint64) error { return errors.New("no") }}
		r := w.start(0, job)
		w.sleepUntil(119 * time.Minute)
		if last := r.lastRun(t); r.metric("failed_total") != 3 || last.Start.Sub(last.Tick) != 30*time.Second {
			t.Errorf("%v runs have failed, and the last is %+v", r.metric("failed_total"), last)
		}
	})
}

func TestTriggerRightAfterSetGivesOneRunThoughSinceIsRoundedUp(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r, job := w.start(0), w.job(hourly, 0)
		job.Since = time.Now().Add(999 * time.Millisecond)
		setOn(t, job, r)
		w.must(r.scheduler.Trigger)
		w.sleepUntil(61 * time.Minute)
		if w.wantRuns(time.Hour, 0, 1); len(r.status(t).Runs) != 2 {
			t.Errorf("the status is %+v", r.status(t))
		}
	})
}
