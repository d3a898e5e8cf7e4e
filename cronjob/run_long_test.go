//go:build long || !race

package cronjob

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestRunThatIgnoresItsTimeoutIsReported(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.leaseDuration = longLease
		job := w.job(hourly, 0)
		job.Timeout = time.Minute
		job.Run = func(_ context.Context, tick time.Time, _ uint64) error {
			if tick.Sub(w.midnight) == time.Hour {
				time.Sleep(80 * time.Minute)
			}
			return nil
		}
		hanging, other := w.start(0, job), w.start(-time.Second, job)
		w.sleepUntil(time.Hour + job.Timeout + longLease - time.Second)
		if err := hanging.scheduler.Check(nil); err != nil || w.hasLogged("ignores") {
			t.Errorf("a run has less than a LeaseDuration to stop: %v", err)
		}

		w.sleepUntil(2*time.Hour + 10*time.Minute)
		if err := hanging.scheduler.Check(nil); err == nil || !strings.Contains(err.Error(), `job "/job"`) {
			t.Errorf("Check returns %v", err)
		}
		if !w.hasLogged("Run ignores the end of its context") || hanging.metric("stopping_seconds") != 69*60 {
			t.Errorf("it is not logged, or has been stopping for %v s", hanging.metric("stopping_seconds"))
		}
		if overdue := other.metric("overdue_seconds"); overdue != 599 || other.scheduler.Check(nil) != nil || other.metric("blocked") != 0 {
			t.Errorf("the other replica is %v s overdue, or takes the blame", overdue)
		}

		w.sleepUntil(150 * time.Minute)
		if err := hanging.scheduler.Check(nil); err != nil || hanging.metric("stopping_seconds")+other.metric("overdue_seconds") != 0 {
			t.Errorf("the run has returned, and is still reported: %v", err)
		}
	})
}
