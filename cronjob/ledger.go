package cronjob

import (
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// ledger is the working copy of the record that decide brings up to date.
type ledger struct {
	runs.LastRun
	isChanged bool
	missed    int

	requests runs.Control
	now      time.Time
	// oldest is the earliest tick that may still begin.
	oldest time.Time
}

func openLedger(f facts, job *version, now time.Time) ledger {
	r := f.record
	r.Since = runs.Latest(r.Since, job.Since)
	return ledger{
		LastRun: f.record, isChanged: f.lost != nil, requests: f.requests.For(r),
		now: now, oldest: now.Add(-job.offset).Add(-job.StartingDeadline).Add(-f.extension),
	}
}

// maxCounted limits how many ticks passTicks counts one by one. After that many, passTicks jumps to the ticks that may still begin.
const maxCounted = 10_000

// passTicks accounts for the ticks up to until. v gives the ticks after Next. If v is nil, only Next is accounted for.
func (l *ledger) passTicks(v *version, until time.Time) {
	for n := 0; !l.Next.IsZero() && !l.Next.After(until); n++ {
		tick := l.Next
		if far := runs.Earliest(l.oldest, until); n == maxCounted && tick.Before(far) {
			tick = tick.Add((far.Sub(tick) - 1).Truncate(tick.Sub(l.Through))) // A jump by whole intervals does not shift the ticks.
		}
		if l.isSuspendedAt(tick) {
			l.Waiting = time.Time{} // A suspension also skips a tick that was already waiting.
		} else {
			l.missWaitingTick()
			l.Waiting = tick
		}
		l.Through, l.Next, l.isChanged = tick, time.Time{}, true
		if v != nil {
			l.Next = v.next(tick)
		}
	}
}

func (l *ledger) missWaitingTick() {
	if !l.Waiting.IsZero() {
		l.LastMissed, l.Waiting, l.isChanged = l.Waiting, time.Time{}, true
		l.missed++
	}
}

// passDueTicks accounts for the ticks that are due by now. It returns the tick that should run, or the zero Time.
func (l *ledger) passDueTicks(job *version) time.Time {
	due := l.now.Add(-job.offset)
	l.catchUp(job, due)
	if !l.Waiting.IsZero() && l.Waiting.Before(l.oldest) {
		l.missWaitingTick()
	}
	if l.Waiting.After(due) {
		return time.Time{}
	}
	return l.Waiting
}

// catchUp accounts for the ticks up to until, and stores the next tick. The schedule of job must be in force.
func (l *ledger) catchUp(job *version, until time.Time) {
	before := l.Through
	if l.passTicks(job, until); l.Through.After(before) {
		l.setSchedule(job)
	}
}

// tickDue returns when the next tick has to be accounted for, or the zero Time.
func (l *ledger) tickDue() time.Time {
	if l.FirstTick().IsZero() {
		return time.Time{}
	}
	return l.FirstTick().Add(l.Offset)
}

// isSuspendedAt reports whether a tick that is not accounted for falls into a suspension.
func (l *ledger) isSuspendedAt(tick time.Time) bool {
	switch recorded, latest := l.Suspension, l.requests.Suspension; {
	case l.Suspend:
		return true
	case !latest.ChangedAt.After(recorded.ChangedAt):
		return latest.IsOn
	case recorded.IsOn:
		return latest.IsOn || !tick.After(latest.ChangedAt)
	default:
		return latest.Covers(tick)
	}
}

// applySuspension records the latest Suspend or Resume. The request takes effect now at the latest, even if its sender's clock is ahead.
func (l *ledger) applySuspension(job *version) {
	latest := l.requests.Suspension
	if !latest.ChangedAt.After(l.Suspension.ChangedAt) {
		return
	}
	l.catchUp(job, runs.Earliest(latest.ChangedAt, l.now))
	if latest.IsOn || !l.Waiting.After(latest.ChangedAt) {
		l.Waiting = time.Time{}
	}
	l.Suspension, l.isChanged = latest, true
}

// endOfBackoff returns the earliest time at which a run without an outcome may be taken over or given up. The backoff doubles with each
// takeover, because the job itself may be killing its processes.
func (l *ledger) endOfBackoff(job *version, leaseDuration time.Duration) time.Time {
	switch takeovers := l.Takeovers(); {
	case l.HasStopped():
		return l.now
	case takeovers <= 0 || takeovers >= job.BackoffLimit:
		return endOfWait(l.Start, shortPause(leaseDuration), l.now)
	default:
		return endOfWait(l.Start, min(leaseDuration, time.Hour)<<min(takeovers, 4), l.now)
	}
}

// endOfWait returns began plus wait. It returns now if the clock has been set back so far that the wait would at least double.
func endOfWait(began time.Time, wait time.Duration, now time.Time) time.Time {
	if began.Sub(now) >= wait {
		return now
	}
	return began.Add(wait)
}

// shortPause is the first pause before a retry: a second by default.
func shortPause(leaseDuration time.Duration) time.Duration { return leaseDuration / 30 }

var errAbandoned = errors.New("its process died, stopped or lost the lease, and the tick is not taken over again")

// mayTakeOver reports whether the tick of an interrupted run gets another run.
func (l *ledger) mayTakeOver(job *version) bool {
	next := l.tickDue()
	isOutdated := l.Tick.Before(l.oldest) && !next.IsZero() && !next.After(l.now)
	return !isOutdated && l.Takeovers() < job.BackoffLimit
}

func (l *ledger) beginRun(tick time.Time, job *version, f facts) {
	l.LastRun, l.isChanged = l.Begin(tick.In(job.TimeZone), f.identity, f.epoch, l.now), true
}

func (l *ledger) beginTriggeredRun(job *version, f facts) {
	l.LastRun, l.isChanged = l.BeginTriggered(l.requests.TriggeredAt, f.identity, f.epoch, l.now.In(job.TimeZone)), true
}

func (l *ledger) finishRun(result error) { l.LastRun, l.isChanged = l.Finish(result, l.now), true }

// cancelRun ends a tick that would be taken over or retried.
func (l *ledger) cancelRun() {
	if l.Outcome == runs.Running {
		l.finishRun(runs.ErrStopped)
	}
	l.RetryAt, l.isChanged = time.Time{}, true
}

// finish returns r with the result of its run. It sets RetryAt if the run has failed and a retry is left.
func (j *Job) finish(r runs.LastRun, result error, now time.Time) runs.LastRun {
	r = r.Finish(result, now)
	if r.Outcome == runs.Failed && r.Retried < j.Retries {
		r.RetryAt = now.Add(j.RetryDelay << min(r.Retried, 5))
	}
	return r
}
