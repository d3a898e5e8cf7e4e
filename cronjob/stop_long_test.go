//go:build long || !race

package cronjob

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestStoppedRunIsCancelledAndNeitherTakenOverNorRetried(t *testing.T) {
	for _, result := range []error{nil, context.Canceled} {
		t.Run(fmt.Sprint("it returns ", result), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				w.leaseDuration = longLease
				job, causes := w.job(hourly, 6*time.Minute), make(chan error, 10)
				work := job.Run
				job.Retries, job.Run = 3, func(ctx context.Context, tick time.Time, fence uint64) error {
					if work(ctx, tick, fence) == nil {
						return nil
					}
					causes <- context.Cause(ctx)
					return result
				}
				a, b, operator := w.start(0, job), w.start(-time.Second, job), w.start(0)
				w.sleepUntil(65 * time.Minute)
				w.must(operator.scheduler.Trigger)
				w.must(operator.scheduler.Stop)
				if len(causes) == 0 || <-causes != ErrStopped {
					t.Fatal("100 ms after Stop the context has not ended with ErrStopped")
				}
				if s := b.status(t); s.Running || s.Triggered || s.Problem != "" || !s.LastSuccess.IsZero() {
					t.Errorf("the status is %+v", s)
				}
				w.sleepUntil(160 * time.Minute)
				w.wantRuns(time.Hour, 1, 2)
				if got := resultsOf(a.status(t)); !slices.Equal(got, []Result{Cancelled, Succeeded}) || w.hasLogged("error") {
					t.Errorf("the results are %v\n%s", got, &w.log)
				}
			})
		})
	}
}
