package cronjob

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// A tick reads the record, takes the lease, reads the record again, and writes it.
func TestLateReplyCostsOneRetryOfItsStep(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		const roundTrip, timeout = 10 * time.Millisecond, 500 * time.Millisecond
		var lateness atomic.Int64
		job := w.job(aligned(time.Minute), 0)
		run := job.Run
		job.Run = func(ctx context.Context, tick time.Time, fence uint64) error {
			lateness.Store(int64(time.Since(tick)))
			return run(ctx, tick, fence)
		}
		r := w.start(0, job)
		r.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, roundTrip) })
		for step := range time.Duration(4) {
			w.sleepUntil((step+2)*time.Minute + step*roundTrip - roundTrip/2)
			r.each(func(l *bubble.Link) { l.Hold(bubble.ToServer) })
			time.Sleep(roundTrip + timeout)
			r.each(func(l *bubble.Link) { l.Release(bubble.ToServer) })
			time.Sleep(30 * time.Second)
			if late := time.Duration(lateness.Load()); late < timeout || late > timeout+20*roundTrip {
				t.Errorf("with a late reply in step %d, the run begins after %v", step, late)
			}
		}
		if w.wantRuns(time.Minute, 1, 2, 3, 4, 5); w.hasLogged("error") {
			t.Errorf("an error is logged: %s", &w.log)
		}
	})
}

func TestFaultThatComesAndGoesIsLoggedOnceAMinute(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		const interval = 10 * time.Second
		r := w.start(0, w.job(aligned(interval), 0))
		for tick := 2 * interval; tick <= 130*time.Second; tick += interval {
			w.sleepUntil(tick - time.Second/10)
			r.each((*bubble.Link).Cut)
			time.Sleep(time.Second / 2)
			r.each((*bubble.Link).Mend)
		}
		r.stop()
		if n := strings.Count(w.log.String(), "The job cannot run"); n != 2 {
			t.Errorf("%d lines in two minutes:\n%s", n, &w.log)
		}
	})
}

// In a Cluster, the jobs on a frozen primary look like this.
func TestJobsWithoutRepliesDoNotHoldUpTheOthers(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, 0))
		var calls sync.WaitGroup
		var persisting atomic.Int64
		for range maxSteps {
			calls.Go(func() {
				persisting.Add(1)
				defer persisting.Add(-1)
				_, _ = persist(t.Context(), r.scheduler.worker("job"), func(context.Context) (bool, error) {
					time.Sleep(500 * time.Millisecond)
					return false, context.DeadlineExceeded
				})
			})
		}
		time.Sleep(time.Second)
		if n := persisting.Load(); n == 0 || n > maxSteps/4 {
			t.Errorf("%d of %d steps still wait", n, maxSteps)
		}
		calls.Wait()
	})
}
