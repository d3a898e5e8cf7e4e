package cronjob

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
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

func TestEditThatReachesAReplicaLateIsNoError(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		replicas := []*replica{w.start(0, w.job(hourly, 0)), w.start(0, w.job(hourly, 0))}
		for _, r := range replicas {
			time.Sleep(time.Second)
			setOn(t, w.job(aligned(90*time.Minute), 0), r)
		}
		w.sleepUntil(100 * time.Minute)
		if w.wantRuns(time.Minute, 90); w.hasLogged("error") {
			t.Errorf("an error is logged: %s", &w.log)
		}
	})
}

func TestSettingTheSameJobAgainSendsNothingAndKeepsThePhase(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(Every(time.Hour), 0))
		time.Sleep(time.Minute)
		before := w.servers[0].CommandCount()
		for range 50 {
			setOn(t, w.job(Every(time.Hour), 0), r)
			time.Sleep(time.Minute)
		}
		if n := w.servers[0].CommandCount() - before; n > idleCommands(50*time.Minute) {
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

func TestReplicaThatStillHasTheFormerJobDoesNotStoreItAgain(t *testing.T) { // each write would wake the other one, without end
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		a, b := w.start(0, job), w.start(0, job)
		w.sleepUntil(70 * time.Minute)
		for _, r := range []*replica{a, b} {
			r.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, time.Millisecond) })
		}
		before := a.changes.Load()
		job.Since = time.Now()
		setOn(t, job, a)
		time.Sleep(time.Second)
		if n, s := a.changes.Load()-before, b.status(t); n > 5 || len(s.Runs) != 0 {
			t.Errorf("after %d changes the status is %+v", n, s)
		}
		w.sleepUntil(130 * time.Minute)
		if w.wantRuns(time.Hour, 1, 2); len(a.status(t).Runs) != 1 || w.hasLogged("error") {
			t.Errorf("the status is %+v\n%s", a.status(t), &w.log)
		}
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

func TestFailedRunIsRetriedUnderItsTickOnAnyReplica(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		job.Retries, job.RetryDelay, job.BackoffLimit = 3, 10*time.Minute, 1
		note, starts := job.Run, make(chan time.Duration, 100)
		job.Run = func(ctx context.Context, tick time.Time, fence uint64) error {
			starts <- time.Since(w.midnight).Round(time.Minute) / time.Minute
			if _ = note(ctx, tick, fence); tick.Sub(w.midnight) == 2*time.Hour && len(starts) > 4 {
				return nil
			}
			return errors.New("not yet")
		}
		first := w.start(0, job)
		w.start(-time.Second, job)
		w.sleepUntil(65 * time.Minute)
		first.stop()
		w.sleepUntil(179 * time.Minute)
		w.wantRuns(time.Hour, 1, 1, 1, 2, 2) // the next tick comes before the third retry
		for _, want := range []time.Duration{60, 70, 90, 120, 130} {
			if got := <-starts; got != want {
				t.Errorf("a run begins at minute %d, want %d", got, want)
			}
		}
	})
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

func TestTickOfAnEditRunsLateThoughTheJobIsSetAgainAfterIt(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.leaseDuration = longLease
		r := w.start(0, w.job(hourly, 45*time.Minute))
		for _, at := range []time.Duration{65, 95} {
			w.sleepUntil(at * time.Minute)
			setOn(t, w.job(aligned(90*time.Minute), 0), r)
		}
		w.sleepUntil(170 * time.Minute)
		if w.wantRuns(time.Minute, 60, 90); w.hasLogged("error") {
			t.Errorf("an error is logged: %s", &w.log)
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
