package cronjob

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// worker runs one job on this replica.
type worker struct {
	Job
	s      *Scheduler
	redis  *runs.Job
	log    logr.Logger
	counts counts

	began time.Time
	known runs.LastRun // the latest that it has read or made; it replaces one that Redis has lost
}

func (s *Scheduler) newWorker(j Job) *worker {
	c := &s.cfg
	log := c.Logger.WithValues("job", c.Namespace+"/"+j.Name)
	settings := runs.Settings{Manager: c.Manager, Namespace: c.Namespace, Identity: c.Identity, Expiry: c.LeaseDuration, FenceFloor: c.FenceFloor}
	return &worker{Job: j, s: s, redis: settings.NewJob(j.Name, log), log: log, began: s.now().Round(0)}
}

var (
	errBusy      = errors.New("a run has no end yet")
	errAbandoned = errors.New("its process died, stopped or lost the lease, and the tick is not taken over again")
)

// loop runs the ticks until ctx ends. Runs get the context work.
func (w *worker) loop(ctx, work context.Context) error {
	var logged time.Time
	for retries := 0; ctx.Err() == nil; {
		err := w.step(ctx, work)
		failed := err != nil && err != errBusy && !candidate.IsContended(err) && ctx.Err() == nil
		w.counts.blocked.Store(failed)
		switch {
		case err == nil:
			retries = 0
			w.sleepUntil(ctx, w.next(w.known.Through))
			continue
		case candidate.IsClosed(err):
			return err
		case failed && time.Since(logged) > time.Minute:
			logged = time.Now()
			w.log.Error(err, "The job cannot run; retrying")
		}
		pause := min(w.s.cfg.LeaseDuration/30<<min(retries, 3), w.StartingDeadline/4)
		if until := w.next(w.known.Through).Sub(w.s.now()); until > 0 {
			pause = min(pause, until)
		}
		retries++
		backoff.Sleep(ctx, backoff.Jittered(pause))
	}
	return nil
}

// sleepUntil waits for a tick, or with the zero Time for ever. Timers do not notice that the clock is set, or the machine suspended.
func (w *worker) sleepUntil(ctx context.Context, tick time.Time) {
	if tick.IsZero() {
		<-ctx.Done()
	}
	for w.s.now().Before(tick) && backoff.Sleep(ctx, min(tick.Sub(w.s.now()), time.Minute)) {
	}
}

// step does what is due. After nil, nothing is until the next tick.
func (w *worker) step(ctx, work context.Context) error {
	w.s.turns <- struct{}{} // those ahead end with ctx
	term, err := w.claim(ctx)
	<-w.s.turns
	if term == nil {
		return err
	}
	defer term.Release(ctx)
	if err != nil || w.known.Outcome != runs.Running {
		return err
	}
	return w.run(work, term)
}

// claim takes the lease if something is due, and records the start of a run. The caller releases the term, also after an error.
func (w *worker) claim(ctx context.Context) (*candidate.Term, error) {
	if due, err := w.read(ctx); !due {
		return nil, err
	}
	if r := w.known; r.Outcome == runs.Running && w.s.now().Sub(r.Start).Abs() < w.s.cfg.LeaseDuration/30 {
		return nil, errBusy // it has only just begun
	}
	term, err := w.redis.Acquire(ctx, w.known.Fence)
	if err != nil {
		return nil, err
	}
	if due, err := w.read(ctx); !due {
		return term, err
	}
	r, now := w.known, w.s.now().Round(0)
	if r.Through.IsZero() { // a new job has no past
		r.Through = w.began
	}
	p := w.plan(r, now)
	if p.abandon {
		r = r.Finish(errAbandoned, now)
	}
	if p.missed > 0 {
		r.Through, r.LastMissed = p.lastMissed, p.lastMissed
	}
	if !p.run.IsZero() {
		r = r.Begin(p.run, w.s.cfg.Identity, term.Epoch, now)
	}
	// Not with ctx: a start that is recorded must be followed by its run.
	if err := w.redis.Write(context.WithoutCancel(ctx), term, r); err != nil {
		return term, err
	}
	if p.abandon {
		w.noteFailure(errAbandoned)
	}
	if p.missed > 0 {
		w.counts.missed.Add(int64(p.missed))
		w.log.Error(errMissed, "Ticks were missed", "ticks", p.missed, "latest", p.lastMissed)
	}
	w.note(r)
	return term, nil
}

var errMissed = errors.New("a later tick is due, or the StartingDeadline has passed")

// read updates what is known, and reports whether the last run has to change.
func (w *worker) read(ctx context.Context) (due bool, err error) {
	r, err := w.redis.Read(ctx)
	if err != nil || isAhead(w.known, r) {
		return err == nil, err
	}
	w.note(r)
	if r.Through.Sub(w.s.now()) > time.Hour {
		w.log.Error(nil, "A tick in the future has run, and earlier ones will not: check the clocks", "tick", r.Through, "by", r.Identity)
	}
	return r.Through.IsZero() || w.plan(r, w.s.now()) != plan{}, nil
}

func (w *worker) note(r runs.LastRun) {
	w.known = r
	w.counts.lastSuccess.Store(max(r.LastSuccess.Unix(), 0))
	if !r.Tick.IsZero() {
		w.counts.lateness.Store(int64(r.Start.Sub(r.Tick)))
	}
}

func (w *worker) noteFailure(err error) {
	w.counts.failed.Add(1)
	w.log.Error(err, "Run failed", "tick", w.known.Tick, "by", w.known.Identity)
}

// run calls the job for the run that claim has recorded, and records its end.
func (w *worker) run(work context.Context, term *candidate.Term) error {
	r := w.known
	w.counts.blocked.Store(false)
	held, cancel := term.RunContext(work)
	defer cancel()
	ctx, cancel := context.WithTimeout(held, cmp.Or(w.Timeout, redlock.MaxExpiry))
	defer cancel()
	if r.Attempt > 1 {
		w.log.Info("Taking over a run that has no end", "tick", r.Tick, "attempt", r.Attempt)
	}
	w.log.V(1).Info("Running", "tick", r.Tick, "fence", r.Fence)
	err := context.Cause(held)
	if err == nil {
		err = w.Run(ctx, r.Tick, r.Fence)
	}
	if err != nil && held.Err() != nil {
		w.log.Info("Run was interrupted", "tick", r.Tick, "reason", context.Cause(held).Error())
		return errBusy // without an end, it is taken over
	}
	if w.note(r.Finish(err, w.s.now())); err != nil {
		w.noteFailure(err)
	}
	if err := w.redis.Write(context.WithoutCancel(work), term, w.known); err != nil {
		w.log.Error(err, "The end of a run is not recorded: another replica may repeat it", "tick", r.Tick)
		return errBusy
	}
	return nil
}
