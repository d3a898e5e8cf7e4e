package cronjob

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestRepeatedRequestWakesNobody(t *testing.T) { // a reconciler would wake itself for ever
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, 0))
		for _, request := range []func(context.Context, string) error{r.scheduler.Suspend, r.scheduler.Resume} {
			before := r.changes.Load()
			w.must(request)
			after := r.changes.Load()
			if w.must(request); after == before || r.changes.Load() != after {
				t.Errorf("calls of OnChange: %d, %d and %d", before, after, r.changes.Load())
			}
		}
	})
}

func TestTriggeredRunBeginsAtOnceAndMovesNoTick(t *testing.T) {
	for _, ahead := range []time.Duration{0, -20 * time.Second, 20 * time.Second} {
		t.Run(fmt.Sprint("replicas ahead by ", ahead), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				job := w.job(Every(time.Hour), 0)
				a, _, operator := w.start(ahead, job), w.start(ahead, job), w.start(0)
				w.sleepUntil(20 * time.Minute)
				next := a.status(t).NextTick
				for want := 1; want <= 3; want++ {
					w.must(operator.scheduler.Trigger)
					if s := a.status(t); len(s.Runs) != want || s.Triggered || !s.NextTick.Equal(next) {
						t.Fatalf("100 ms after trigger %d the status is %+v", want, s)
					}
				}
				w.sleepUntil(61 * time.Minute)
				if s := a.status(t); len(s.Runs) != 4 || !s.LastTick.Equal(next) {
					t.Errorf("after the tick the status is %+v", s)
				}
			})
		})
	}
}

func TestTriggeredRunOfASuspendedJobIsTakenOverAndRetried(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(Every(time.Hour), time.Minute)
		job.Suspend, job.Retries = true, 1
		work := job.Run
		job.Run = func(ctx context.Context, tick time.Time, fence uint64) error {
			return errors.Join(work(ctx, tick, fence), errors.New("no"))
		}
		first := w.start(0, job)
		w.sleepUntil(20 * time.Minute)
		w.must(first.scheduler.Trigger)
		second := w.start(0, job)
		first.crash()
		w.sleepUntil(30 * time.Minute)
		job.Suspend = false
		setOn(t, job, second)
		w.sleepUntil(60*time.Minute + time.Second)
		w.wantRuns(time.Minute, 20, 20, 20, 60)
	})
}

func TestTriggerWaitsForAReplicaAndForRedis(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r, operator := w.start(0, w.job(hourly, 0)), w.start(0)
		r.each((*bubble.Link).Cut)
		w.sleepUntil(10 * time.Minute)
		w.must(operator.scheduler.Trigger)
		w.sleepUntil(20 * time.Minute)
		if problem := operator.status(t).Problem; !strings.Contains(problem, "no replica has begun the run that was triggered") {
			t.Errorf("the problem is %q", problem)
		}
		if r.metric("blocked") != 0 || w.hasLogged("error") {
			t.Errorf("an outage between two ticks blocks the job: %s", &w.log)
		}
		r.each((*bubble.Link).Mend)
		time.Sleep(15 * time.Second)
		w.wantRuns(time.Minute, 10)
	})
}

func TestRequestToAnUnknownJobIsRefused(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		s := w.start(0).scheduler
		for _, request := range []func(context.Context, string) error{s.Suspend, s.Resume, s.Trigger} {
			if err := request(t.Context(), "jbo"); !errors.Is(err, errUnknownJob) || !strings.Contains(err.Error(), `"jbo"`) {
				t.Errorf("the error is %v", err)
			}
		}
		if err := s.Forget(t.Context(), "jbo"); err != nil || len(w.servers[0].Keys()) != 0 {
			t.Errorf("Forget returns %v, and Redis has the keys %v", err, w.servers[0].Keys())
		}
	})
}

func TestTriggerWaitsForTheFirstRunOfAJob(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.start(0, w.job(hourly, 0)).stop()
		w.sleepUntil(65 * time.Minute)
		w.must(w.start(0).scheduler.Trigger)
		w.sleepUntil(70 * time.Minute)
		w.start(0, w.job(hourly, 0))
		time.Sleep(time.Second)
		w.wantRuns(time.Minute, 60, 65)
	})
}
