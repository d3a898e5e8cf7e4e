package cronjob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// run executes the run that claim has recorded. It then records the end of the run, and releases the term.
func (w *worker) run(term *candidate.Term) {
	defer w.release(term)
	p, work := w.plan(), w.session.work
	job, r := p.job().Job, w.snapshot().record.Run
	w.report(p)
	held, cancel := term.RunContext(work)
	defer cancel()
	if r.Takeovers() > 0 {
		w.log.Info("Taking over an unfinished run", "tick", r.Tick, "attempt", r.Attempt)
	}
	w.log.V(1).Info("Running", "tick", r.Tick, "fence", r.Fence)
	err := context.Cause(held)
	if err == nil {
		err = w.call(held, term, job, r)
	}

	record, now := w.snapshot().record, w.s.wallTime()
	if isInterrupted := err != nil && err != ErrStopped && held.Err() != nil && runs.StackOf(err) == ""; isInterrupted {
		w.log.Info("Run was interrupted", "tick", r.Tick, "reason", context.Cause(held).Error(), "error", err.Error())
		term.SetResult(string(runs.Interrupted))
		// The run gets no outcome, so it is taken over. End tells the other replicas that this process has not died, so they need no
		// backoff.
		record.End = now
		// The timeout is short, because this write must not delay a shutdown.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(work), shortPause(w.s.cfg.LeaseDuration))
		defer cancel()
		_ = w.storeEnd(ctx, term, record)
		w.recordAttempt(w.ctx, errBusy)
		return
	}
	record = job.finish(record, err, now)
	term.SetResult(string(record.Outcome))
	switch record.Outcome {
	case runs.Failed:
		w.reportFailure(err, record.Run)
	case runs.Cancelled:
		w.log.Info("Run was stopped by a request", "tick", r.Tick)
	}
	if err := w.storeEnd(context.WithoutCancel(work), term, record); err != nil {
		w.log.Error(err, "The end of a run is not recorded: another replica may repeat it", "tick", r.Tick)
		w.recordAttempt(w.ctx, errBusy)
	}
}

// storeEnd writes the record of a run that has returned. If that fails, the worker remembers the record, and stores it later.
func (w *worker) storeEnd(ctx context.Context, term *candidate.Term, record runs.LastRun) error {
	w.update(func(f *facts) { f.adopt(record, w.s.wallTime()) })
	err := w.redis.Write(ctx, term, record)
	w.isStale = w.isStale || err != nil
	return err
}

// call calls Job.Run, and returns the result of the run. Meanwhile another goroutine handles edits and requests.
func (w *worker) call(held context.Context, term *candidate.Term, job Job, r runs.Run) error {
	stoppable, stop := context.WithCancelCause(held)
	defer stop(nil)
	ctx, cancel := context.WithTimeout(stoppable, cmp.Or(job.Timeout, redlock.MaxExpiry))
	defer cancel()
	running, returned := context.WithCancel(context.Background())
	var supervisor sync.WaitGroup
	defer supervisor.Wait()
	defer returned()
	supervisor.Go(func() { w.supervise(running, ctx, term, stop) })

	err := runs.Call(func() error { return job.Run(ctx, r.Tick, r.Fence) })
	switch {
	case runs.StackOf(err) != "":
		return err
	case context.Cause(stoppable) == ErrStopped:
		return ErrStopped
	case err == context.DeadlineExceeded && ctx.Err() == err:
		return fmt.Errorf("the run has reached its Timeout of %v", job.Timeout)
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("the run has reached its Timeout of %v: %w", job.Timeout, err)
	default:
		return err
	}
}

// supervise handles edits and requests during a run, until running ends. ctx is the context of the run. supervise also reports a run that
// keeps the next tick waiting, or ignores the end of ctx.
func (w *worker) supervise(running, ctx context.Context, term *candidate.Term, stop context.CancelCauseFunc) {
	defer w.counts.stoppingSince.Store(nil)
	ended, isTickWaiting := ctx.Done(), false
	var ignored <-chan time.Time
	for {
		p, sleep := w.stepInRun(running, term, stop)
		switch until := p.status.TickDue().Sub(w.s.now()); {
		case p.status.TickDue().IsZero() || isTickWaiting:
		case until > 0:
			sleep = min(sleep, until)
		default:
			isTickWaiting = true
			w.log.Info("The next tick waits until this run has ended", "tick", p.record.Tick, "next", p.status.FirstTick())
		}
		w.alarm.Reset(sleep)

		select {
		case <-w.woken:
		case <-ended:
			since := time.Now()
			w.counts.stoppingSince.Store(&since)
			ended, ignored = nil, time.After(w.s.cfg.LeaseDuration)
		case <-ignored:
			w.log.Error(context.Cause(ctx), "Run ignores the end of its context: the job waits until it returns", "tick", p.record.Tick)
		case <-running.Done():
			return
		}
	}
}

// stepInRun replaces step while this replica runs the job. The replica holds the lease, so only the requests can have changed in Redis.
// stepInRun returns the latest plan, and the time until the next step.
func (w *worker) stepInRun(ctx context.Context, term *candidate.Term, stop context.CancelCauseFunc) (plan, time.Duration) {
	var err error
	if w.takeNews(); w.isStale {
		err = w.readControl(ctx)
	}
	p := w.plan()
	if p.mustStop {
		stop(ErrStopped)
	}
	if err == nil && term.Held() && (p.mustStore || p.mustPublish) {
		err = errors.Join(w.store(ctx, term, p), w.publish(ctx))
		p = w.plan()
	}
	w.report(p)
	if err != nil {
		return p, shortPause(w.s.cfg.LeaseDuration)
	}
	return p, maxSleep
}

// check returns an error if a run has ignored the end of its context for a LeaseDuration.
func (w *worker) check() error {
	if stopping := w.counts.stopping(); stopping >= w.s.cfg.LeaseDuration {
		return fmt.Errorf("cronjob: job %q: its context ended %v ago, and Run has not returned", w.name, stopping.Round(time.Millisecond))
	}
	return nil
}
