package cronjob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// run calls the job for the run that claim has recorded, and records its end.
func (w *worker) run(work context.Context, term *candidate.Term) error {
	r := w.known
	w.counts.blocked.Store(false)
	held, cancel := term.RunContext(work)
	defer cancel()
	if r.Takeovers() > 0 {
		w.log.Info("Taking over a run that has no end", "tick", r.Tick, "attempt", r.Attempt)
	}
	w.log.V(1).Info("Running", "tick", r.Tick, "fence", r.Fence)
	err := context.Cause(held)
	if err == nil {
		err = w.call(held, r)
	}
	if err != nil && held.Err() != nil && runs.StackOf(err) == "" {
		w.log.Info("Run was interrupted", "tick", r.Tick, "reason", context.Cause(held).Error(), "error", err.Error())
		term.SetResult(string(runs.Interrupted))
		w.noteInterruption(work, term, r)
		return errBusy // without an outcome, it is taken over
	}
	r = r.Finish(err, w.s.now().Round(0))
	term.SetResult(string(r.Outcome))
	if err != nil && r.Retried < w.Retries {
		r.RetryAt = r.End.Add(w.RetryDelay << min(r.Retried, 5))
	}
	if w.note(r); err != nil {
		w.noteFailure(err)
	}
	if err := w.redis.Write(context.WithoutCancel(work), term, w.known); err != nil {
		w.log.Error(err, "The end of a run is not recorded: another replica may repeat it", "tick", r.Tick)
		return errBusy
	}
	return nil
}

// noteInterruption tells the others that the process of r has not died, so that they do not back off. It must not delay a shutdown.
func (w *worker) noteInterruption(work context.Context, term *candidate.Term, r runs.LastRun) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(work), w.shortPause())
	defer cancel()
	r.End = w.s.now().Round(0)
	w.note(r)
	_ = w.redis.Write(ctx, term, r)
}

// call calls the function of the job, and reports meanwhile if it takes too long.
func (w *worker) call(held context.Context, r runs.LastRun) error {
	ctx, cancel := context.WithTimeout(held, cmp.Or(w.Timeout, redlock.MaxExpiry))
	defer cancel()
	running, returned := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer returned()
	watcher.Go(func() { w.watch(running, ctx, r) })
	return runs.Call(func() error { return w.Run(ctx, r.Tick, r.Fence) })
}

// watch reports a run that keeps the next tick waiting, or ignores its context ctx. It returns when running ends.
func (w *worker) watch(running, ctx context.Context, r runs.LastRun) {
	var nextTick <-chan time.Time
	if !r.Next.IsZero() && !w.isSuspended() {
		nextTick = time.After(w.dueAt(r).Sub(w.s.now()))
	}
	for ctx.Err() == nil {
		select {
		case <-nextTick:
			w.log.Info("The next tick waits until this run has ended", "tick", r.Tick, "next", r.Next)
		case <-ctx.Done():
		case <-running.Done():
			return
		}
	}
	since := time.Now()
	w.counts.stoppingSince.Store(&since)
	defer w.counts.stoppingSince.Store(nil)
	if backoff.Sleep(running, w.s.cfg.LeaseDuration) {
		w.log.Error(context.Cause(ctx), "Run ignores the end of its context: the job waits until it returns", "tick", r.Tick)
	}
	<-running.Done()
}

// check returns an error if a run has ignored the end of its context for a LeaseDuration.
func (w *worker) check() error {
	if stopping := w.counts.stopping(); stopping >= w.s.cfg.LeaseDuration {
		return fmt.Errorf("cronjob: job %q: its context has ended %v ago, and Run has not returned", w.name, stopping.Round(time.Millisecond))
	}
	return nil
}

var errAbandoned = errors.New("its process died, stopped or lost the lease, and the tick is not taken over again")

func (w *worker) noteFailure(err error) {
	w.counts.failed.Add(1)
	log := w.log
	if stack := runs.StackOf(err); stack != "" {
		log = log.WithValues("stack", stack)
	}
	if retry := w.known.RetryAt; !retry.IsZero() {
		log = log.WithValues("retryAt", retry)
	}
	log.Error(err, "Run failed", "tick", w.known.Tick, "by", w.known.Identity)
}
