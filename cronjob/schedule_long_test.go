//go:build long || !race

package cronjob

import (
	"fmt"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

func TestOlderReplicaReturnsToItsScheduleWhenTheNewerIsGone(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.start(0, w.dailyJob(3, time.UTC))
		w.sleepUntil(14 * time.Hour)
		w.start(0, w.dailyJob(9, time.UTC)).stop()
		w.sleepUntil(72 * time.Hour)
		w.wantRuns(time.Hour, 3, 24+3, 48+3)
	})
}

func TestScheduleThatReturnsThePastIsNamed(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(sameDay{}, 0)
		job.TimeZone = time.UTC
		r := w.start(0, job)
		w.sleepUntil(24*time.Hour + 30*time.Minute)
		w.wantProblem(r, runs.ReasonSchedule, "the Schedule, a cronjob.sameDay, gives 2000-01-01T00:00:00Z as the tick after 2000-01-01T23:00:00Z")
		if got, want := w.start(0).status(t).Problem, r.status(t).Problem; got != want || len(w.ticks) != 23 {
			t.Errorf("after %d ticks, a process without the job reads the problem %q", len(w.ticks), got)
		}

		w.ticks, job.Schedule = nil, hourly
		setOn(t, job, r)
		w.sleepUntil(25*time.Hour + time.Minute)
		if w.wantRuns(time.Hour, 25); r.status(t).Problem != "" {
			t.Errorf("the status is %+v", r.status(t))
		}
	})
}

// sameDay has a common bug: after 23:00 it returns the midnight that has passed.
type sameDay struct{}

func (sameDay) Next(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), (t.Hour()+1)%24, 0, 0, 0, t.Location())
}

func TestTickOfTheFormerScheduleRunsIfTheDeploymentFallsOnIt(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		old := w.start(0, w.dailyJob(3, time.UTC))
		w.sleepUntil(3*time.Hour - time.Second)
		old.stop()
		time.Sleep(time.Minute)
		w.start(0, w.dailyJob(1, time.UTC))
		w.sleepUntil(48 * time.Hour)
		w.wantRuns(time.Hour, 3, 24+1)
	})
}

func TestRunOfAnotherSchedulerStandsForATickOrForNone(t *testing.T) {
	for called, want := range map[time.Duration][]time.Duration{
		time.Hour - 2*time.Second: {2, 3},
		30 * time.Minute:          {1, 2, 3},
	} {
		t.Run(fmt.Sprint(called), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				r := w.start(0, w.job(Every(time.Hour), 0))
				gate, err := runs.NewGate(runs.Settings{Manager: r.scheduler.cfg.Manager}, 0)
				if err != nil {
					t.Fatal(err)
				}
				w.sleepUntil(called)
				turn, err := gate.Enter(t.Context(), "job")
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
				if err := turn.Finish(t.Context(), nil); err != nil {
					t.Error(err)
				}
				w.sleepUntil(210 * time.Minute)
				if w.wantRuns(time.Hour, want...); w.hasLogged("error") {
					t.Error("an error is logged")
				}
			})
		})
	}
}

func TestSuspensionByAReplicaThatIsRolledBackEnds(t *testing.T) {
	for _, gone := range []time.Duration{70 * time.Minute, 90 * time.Minute, 110 * time.Minute} {
		t.Run(fmt.Sprint(gone), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				job := w.job(Every(time.Hour), 0)
				w.start(0, job)
				w.sleepUntil(30 * time.Minute)
				job.Suspend = true
				canary := w.start(0, job)
				w.sleepUntil(gone)
				canary.stop()
				w.sleepUntil(181 * time.Minute)
				w.wantRuns(time.Hour, 2, 3)
			})
		})
	}
}

func TestScheduleWithJitterStillRuns(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.start(0, w.job(jittered{}, 0))
		time.Sleep(time.Second)
		w.start(0, w.job(jittered{}, 0))
		w.sleepUntil(181 * time.Minute)
		w.wantRuns(time.Hour, 1, 2, 3)
	})
}
