package cronjob

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// daily ticks at this hour in the zone of the job.
type daily int

func (hour daily) Next(t time.Time) time.Time {
	tick := time.Date(t.Year(), t.Month(), t.Day(), int(hour), 0, 0, 0, t.Location())
	if tick.After(t) {
		return tick
	}
	return tick.AddDate(0, 0, 1)
}

func (w *world) dailyJob(hour daily, zone *time.Location) Job {
	job := w.job(hour, 0)
	job.TimeZone = zone
	return job
}

// once has a single tick.
type once time.Time

func (o once) Next(t time.Time) time.Time {
	if t.Before(time.Time(o)) {
		return time.Time(o)
	}
	return time.Time{}
}

func TestSchedulePastItsLastTickIsAcceptedAndThatTickStillRuns(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(once(w.midnight.Add(time.Hour)), 0)
		w.start(0, job).stop()
		for _, restart := range []time.Duration{70 * time.Minute, 80 * time.Minute} {
			w.sleepUntil(restart)
			r := w.start(0, job)
			time.Sleep(time.Minute)
			if overdue := r.metric("overdue_seconds"); overdue != 0 {
				t.Errorf("it is overdue for %v s", overdue)
			}
			r.stop()
		}
		w.wantRuns(time.Hour, 1)
	})
}

func TestRecordOfFormat4KeepsItsPhaseAndGainsTheNextTick(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		for _, s := range w.servers {
			_ = s.Set("{/job}:last-run", `1.1:{"tick":"1999-12-31T23:20:00Z","identity":"old","fence":1,"attempt":1,`+
				`"start":"1999-12-31T23:20:00Z","end":"1999-12-31T23:21:00Z","outcome":"succeeded","through":"1999-12-31T23:20:00Z",`+
				`"lastSuccess":"1999-12-31T23:21:00Z"}`)
		}
		r := w.start(0, w.job(Every(time.Hour), 0))
		if last := r.lastRun(t); last.Identity != "old" || last.Outcome != runs.Succeeded || last.Next.Sub(w.midnight) != 20*time.Minute {
			t.Errorf("the record is %+v", last)
		}
		w.sleepUntil(2 * time.Hour)
		w.wantRuns(time.Minute, 20, 80)
	})
}

func TestClockThatWasAheadIsReportedWithItsRemedy(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, 0))
		w.sleepUntil(70 * time.Minute)
		r.ahead.Store(int64(24 * time.Hour))
		time.Sleep(5 * time.Minute)
		r.ahead.Store(0)
		time.Sleep(2 * time.Minute)
		w.wantProblem(r, runs.ReasonClock, "redlock forget")
		if !w.hasLogged("redlock forget") || r.metric("blocked") != 1 {
			t.Error("the log lacks the remedy, or the job is not shown as blocked")
		}

		command := runs.Settings{Manager: w.start(0).scheduler.cfg.Manager, Identity: "command", Expiry: time.Minute}
		if err := command.NewJob("job", logr.Discard()).Forget(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.sleepUntil(121 * time.Minute)
		if w.wantRuns(time.Hour, 1, 25, 2); r.status(t).Problem != "" || r.metric("problem") != 0 {
			t.Errorf("the status is %+v", r.status(t))
		}
	})
}

func TestDailyTickIsMissedAfterANightWithoutReplicasUnlessItsDeadlineIsLong(t *testing.T) {
	for deadline, want := range map[time.Duration][]time.Duration{0: nil, 24 * time.Hour: {3}} {
		t.Run(fmt.Sprint(deadline), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				job := w.dailyJob(3, time.UTC)
				job.StartingDeadline = deadline
				w.start(0, job).stop()
				w.sleepUntil(8 * time.Hour)
				r := w.start(0, job)
				time.Sleep(time.Second)
				if w.wantRuns(time.Hour, want...); strings.HasPrefix(r.status(t).Problem, "missed the tick") != (want == nil) {
					t.Errorf("the status is %+v", r.status(t))
				}
			})
		})
	}
}

// jittered breaks the rule of Schedule: each call gives another tick.
type jittered struct{}

func (jittered) Next(t time.Time) time.Time { return hourly.Next(t).Add(rand.N(time.Second)) }
