package cronjob

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// A suspended job keeps ticking, and records each tick as skipped. So an interval keeps its phase.

func (w *worker) isSuspended() bool { return w.Suspend || w.control.Suspension.IsOn }

func (w *worker) noteSuspension(isSuspended bool) {
	switch was := w.counts.suspended.Swap(isSuspended); {
	case isSuspended && !was:
		w.log.Info("The job is suspended: its ticks are skipped")
	case was && !isSuspended:
		w.log.Info("The job is resumed")
	}
}

// readControl adds the latest requests to those that are known. r is the last run.
func (w *worker) readControl(ctx context.Context, r runs.LastRun) error {
	c, err := w.redis.ReadControl(ctx, r)
	w.control = w.control.Merge(c).Since(w.Since)
	if candidate.IsForbidden(err) {
		err = nil
		w.s.askForRights.Do(func() {
			w.log.Info("The Redis user lacks rights: jobs ignore suspend, resume and trigger", "allow", "~{"+w.name+"}*")
		})
	}
	w.hasControl = err == nil
	return err
}

// updated returns r with this replica's schedule and the latest suspension, and reports whether that differs from r.
func (w *worker) updated(r runs.LastRun) (_ runs.LastRun, isChanged bool) {
	r, isChanged = w.withSchedule(r)
	latest := w.control.Suspension
	if !latest.ChangedAt.After(r.Suspension.ChangedAt) {
		return r, isChanged
	}
	if r.Suspension = latest; !latest.IsOn {
		r = w.skipThrough(r, latest.ChangedAt)
	}
	return r, true
}

// skipThrough returns r without the ticks up to the end of a suspension, which no replica was there to skip.
func (w *worker) skipThrough(r runs.LastRun, resumed time.Time) runs.LastRun {
	if now := w.s.now(); now.Before(resumed) { // by another clock
		resumed = now
	}
	if tick := w.plan(runs.LastRun{Next: r.Next}, resumed, resumed).lastTick(); !tick.IsZero() {
		r.Through = tick
		r = w.withNextTick(r)
	}
	return r
}
