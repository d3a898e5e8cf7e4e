package cronjob

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

func TestPanicIsOneFailedRun(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		note := job.Run
		job.Run = func(ctx context.Context, tick time.Time, fence uint64) error {
			_ = note(ctx, tick, fence)
			panic("a bug")
		}
		replicas := []*replica{w.start(0, job), w.start(0, job), w.start(0, job)}
		w.sleepUntil(150 * time.Minute)
		w.wantRuns(time.Hour, 1, 2)
		failed := 0.0
		for _, r := range replicas {
			failed += r.metric("failed_total")
		}
		if failed != 2 || !w.hasLogged("panic: a bug") || !w.hasLogged("run_test.go") {
			t.Errorf("%v failures are counted, or the log lacks the panic or its stack", failed)
		}
		if last := replicas[0].lastRun(t); last.Error != "panic: a bug" {
			t.Errorf("the stored error is %q", last.Error)
		}
	})
}

func TestTakeoversBackOff(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job, began := w.job(hourly, 0), make(chan time.Time)
		job.Run = func(ctx context.Context, _ time.Time, _ uint64) error {
			began <- time.Now()
			<-ctx.Done()
			return ctx.Err()
		}
		r := w.start(0, job)
		last := <-began
		for _, want := range []time.Duration{30 * time.Second, time.Minute, 2 * time.Minute} {
			r.crash() // the job kills its process
			r = w.start(0, job)
			now := <-began
			if got := now.Sub(last); got < want-time.Second || got > want+13*time.Second {
				t.Errorf("a takeover after %v, want %v", got, want)
			}
			last = now
		}
	})
}

func TestTakeoversAfterAStopDoNotBackOff(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, time.Hour))
		w.sleepUntil(time.Hour)
		for range 3 {
			time.Sleep(time.Second)
			r.stop()
			r = w.start(0, w.job(hourly, time.Hour))
		}
		time.Sleep(time.Second)
		w.wantRuns(time.Hour, 1, 1, 1, 1)
	})
}

func TestRunThatKeepsATickWaitingIsLogged(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.leaseDuration = longLease
		r := w.start(0, w.job(hourly, 70*time.Minute))
		w.sleepUntil(125 * time.Minute)
		if !w.hasLogged("The next tick waits") || r.metric("overdue_seconds") != 300 {
			t.Errorf("it is not logged, or overdue for %v s", r.metric("overdue_seconds"))
		}
	})
}

func TestErrorOfAnInterruptedRunIsLogged(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, Job{Name: "job", Schedule: hourly, Run: func(ctx context.Context, _ time.Time, _ uint64) error {
			<-ctx.Done()
			return errors.New("stopped at invoice 42")
		}})
		w.sleepUntil(61 * time.Minute)
		if r.stop(); !w.hasLogged("stopped at invoice 42") {
			t.Error("the error is not logged")
		}
	})
}

func TestTickWaitsForTheRunInProgressOnAnyReplica(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.leaseDuration = longLease
		job := w.job(aligned(10*time.Minute), 12*time.Minute)
		work := job.Run
		var running atomic.Int32
		job.Run = func(ctx context.Context, tick time.Time, fence uint64) error {
			defer running.Add(-1)
			if running.Add(1) > 1 {
				t.Errorf("two runs overlap at %v", time.Since(w.midnight))
			}
			return work(ctx, tick, fence)
		}
		w.start(0, job)
		w.start(-time.Second, job)
		w.sleepUntil(22*time.Minute + time.Second)
		w.wantRuns(time.Minute, 10, 20)
	})
}

func TestRunThatLosesItsLeaseIsTakenOverAndHasNotFailed(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, time.Minute))
		w.sleepUntil(time.Hour + time.Second)
		for _, s := range w.servers {
			s.Del("{/job}:lease")
		}
		w.sleepUntil(65 * time.Minute)
		w.wantRuns(time.Hour, 1, 1)
		if got := resultsOf(r.status(t)); !slices.Equal(got, []Result{Interrupted, Succeeded}) || r.metric("failed_total") != 0 {
			t.Errorf("the results are %v, and %v failures are counted", got, r.metric("failed_total"))
		}
	})
}

func TestStoppingReplicaEndsItsRunAfterTheGracePeriod(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, time.Minute))
		w.sleepUntil(time.Hour + time.Second)
		began := time.Now()
		r.stop()
		if took := time.Since(began); took.Truncate(time.Second) != 20*time.Second {
			t.Errorf("the run has ended %v after the stop, want 20s", took)
		}
	})
}
