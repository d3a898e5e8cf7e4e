//go:build long || !race

package cronjob

import (
	"fmt"
	"testing"
	"time"
)

func TestNewJobWithAnOldNameHasNoPast(t *testing.T) {
	for _, isRemoved := range []bool{true, false} { // a reconciler may never see the deletion
		t.Run(fmt.Sprint("removed=", isRemoved), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				job := w.dailyJob(3, time.UTC)
				job.StartingDeadline, job.Since = 24*time.Hour, time.Now()
				a, b := w.start(0, job), w.start(time.Second, job)
				w.sleepUntil(4 * time.Hour)
				if isRemoved {
					a.scheduler.Remove("job")
					b.scheduler.Remove("job")
					w.sleepUntil((24 + 19) * time.Hour)
				}
				job.Since = time.Now()
				setOn(t, job, a, b)
				time.Sleep(time.Minute)
				if last := a.lastRun(t); last.Outcome != "" || !last.LastSuccess.IsZero() {
					t.Errorf("the new job has a past: %+v", last)
				}
				tomorrow := (time.Since(w.midnight)/(24*time.Hour) + 1) * 24
				w.sleepUntil((tomorrow + 4) * time.Hour)
				if w.wantRuns(time.Hour, 3, tomorrow+3); w.hasLogged("error") {
					t.Error("an error is logged")
				}
			})
		})
	}
}
