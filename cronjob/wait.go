package cronjob

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// edit is a call of Set for a job that runs already.
type edit struct {
	job Job
	at  time.Time
}

// edit replaces the job as soon as no run is in progress. The caller holds Scheduler.mu, so the channel has room.
func (w *worker) edit(j Job) {
	select {
	case <-w.edits:
	default:
	}
	w.edits <- edit{j, w.s.now().Round(0)}
}

// apply replaces the job, and reports whether that moves its next run.
func (w *worker) apply(e edit) (isMoved bool) {
	r, _ := w.withSchedule(w.known)
	former := w.Job
	w.Job = e.job
	if !w.next(r.Through).Equal(former.next(r.Through)) || !w.Since.Equal(former.Since) || w.Suspend != former.Suspend {
		w.began, isMoved = e.at, true
	}
	if w.Spread != former.Spread {
		w.offset, isMoved = offsetOf(w.name, w.Spread), true
	}
	return isMoved
}

// applyPending applies an edit that has come during a run, or between two retries.
func (w *worker) applyPending() {
	select {
	case e := <-w.edits:
		w.apply(e)
	default:
	}
}

// pollWithoutChannel is about how often a job looks for requests if it cannot subscribe to its channel.
const pollWithoutChannel = time.Minute

// listen wakes the worker whenever a run has ended or somebody has made a request, until ctx ends.
func (w *worker) listen(ctx context.Context, watch *redlock.Watch, job string) {
	watch.Poll = pollWithoutChannel
	for watch.Wait(ctx, redlock.MaxExpiry) == nil {
		signal(w.notices)
		w.s.changes.add(job)
	}
}

// takeNotice is for a worker that is about to read what it announces.
func (w *worker) takeNotice() {
	select {
	case <-w.notices:
		w.hasControl = false
	default:
	}
}

// wakeReason says why a worker has stopped waiting.
type wakeReason int

const (
	byTime wakeReason = iota
	byEdit            // which moves the next run
	byNotice
	byStop
)

// awaitRun waits until the next run is due, or may have moved.
func (w *worker) awaitRun(ctx context.Context) wakeReason {
	due, lead := w.nextRun(), w.s.cfg.LeaseDuration+w.delayMargin()
	if due.Sub(w.s.now()) > lead {
		if reason := w.sleepUntil(ctx, due.Add(-lead)); reason != byTime {
			return reason
		}
		w.noticeRestart(ctx, due.Sub(w.s.now()))
	}
	return w.sleepUntil(ctx, due)
}

// delayMargin is how long before a tick a lock delay should end.
func (w *worker) delayMargin() time.Duration { return w.s.cfg.LeaseDuration / 6 }

// nextRun returns when the next tick, a retry or a triggered run is due, or the zero Time.
func (w *worker) nextRun() time.Time {
	if w.known.Awaits(w.control) {
		return w.s.now()
	}
	tick, retry := w.dueAt(w.known), w.known.RetryAt
	if tick.IsZero() || !retry.IsZero() && retry.Before(tick) {
		return retry
	}
	return tick
}

// isIdle reports whether no run is due.
func (w *worker) isIdle() bool {
	due := w.nextRun()
	return w.known.Outcome != runs.Running && (due.IsZero() || w.s.now().Before(due))
}

// sleepUntil waits for a time, or with the zero Time for ever.
func (w *worker) sleepUntil(ctx context.Context, t time.Time) wakeReason {
	for t.IsZero() || w.s.now().Before(t) {
		var timer <-chan time.Time
		if !t.IsZero() {
			timer = time.After(min(t.Sub(w.s.now()), time.Minute)) // timers do not notice that the clock is set, or the machine suspended
		}
		select {
		case <-timer:
		case e := <-w.edits:
			if w.apply(e) {
				return byEdit
			}
		case <-w.notices:
			w.hasControl = false
			return byNotice
		case <-ctx.Done():
			return byStop
		}
	}
	return byTime
}

// awaitRetry pauses after a step that has failed with err. Only a worker that waits for the lease heeds notices: after other errors
// its own release would wake it again and again.
func (w *worker) awaitRetry(ctx context.Context, err error, retries int) {
	pause := min(w.shortPause()<<min(retries, 3), w.StartingDeadline/4)
	if until := w.nextRun().Sub(w.s.now()); until > 0 {
		pause = min(pause, until)
	}
	if delay := redlock.DelayOf(err); delay > 0 {
		pause = min(pause, delay)
	}
	var notices <-chan struct{}
	if err == errBusy || candidate.IsContended(err) {
		notices = w.notices
	}
	select {
	case <-time.After(backoff.Jittered(pause)):
	case <-notices:
		w.hasControl = false
	case <-ctx.Done():
	}
}

// shortPause is the first pause before a retry: a second by default.
func (w *worker) shortPause() time.Duration { return w.s.cfg.LeaseDuration / 30 }
