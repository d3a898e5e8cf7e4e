package cronjob

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// Replicas have different schedules during a rollout that changes one, or if their zones differ. The schedule that was set last is in
// force, but only while a replica has it: the rollout may be undone.
//
// Replicas send nothing between ticks, so nobody knows who is alive. A replica with an older schedule therefore asks, by a mark in
// the record. That wakes the others, and one that has the schedule in force removes the mark. If the mark stays for a LeaseDuration,
// the older replica returns to its own schedule. It does so from the last answer on, so that none of its ticks is lost.

// answerTimeout returns how long the other replicas get to remove the mark. If this replica may not subscribe, they probably poll too,
// and the mark does not wake them.
func (f *facts) answerTimeout() time.Duration {
	if f.isPolling {
		return f.leaseDuration + pollWithoutChannel + maxSleep
	}
	return f.leaseDuration
}

// followOrReturn asks whether any replica has the newer schedule, and reverts to the schedule of job if none answers within timeout.
// It returns when its next step is due. The record has stood still since quietSince.
func (l *ledger) followOrReturn(job *version, quietSince time.Time, timeout time.Duration) (due time.Time) {
	heard := runs.Earliest(runs.Latest(l.ScheduledAt, l.AnsweredAt, l.Through), quietSince)
	due = endOfWait(quietSince, timeout, l.now)
	if l.AskedAt.IsZero() {
		due = runs.Latest(due, l.timeToAsk(job, heard, timeout))
	}
	switch {
	case l.now.Before(due):
		return due
	case l.AskedAt.IsZero():
		l.AskedAt, l.isChanged = l.now, true
		return l.now.Add(timeout)
	}
	from := runs.Latest(heard, job.at)
	// The newer replica may only be restarting, so its tick still runs. A suspended one would only skip a tick of this replica.
	if !l.Next.After(l.now) && !l.Suspend {
		from = runs.Latest(from, l.Next)
	}
	l.changeSchedule(nil, job, from)
	return time.Time{}
}

// timeToAsk returns the time of the next question. The pauses double, because a disagreement may last. But a replica always asks in
// time for its own next tick, and soon after nobody has begun the tick of the record.
func (l *ledger) timeToAsk(job *version, heard time.Time, timeout time.Duration) time.Time {
	at := heard.Add(heard.Sub(l.ScheduledAt))
	if own := job.next(heard); !own.IsZero() {
		at = runs.Earliest(at, own.Add(job.offset).Add(-timeout))
	}
	if theirs := l.tickDue(); !theirs.IsZero() {
		at = runs.Earliest(at, theirs.Add(timeToRecord(timeout)))
	}
	return at
}

// answer is for a job whose schedule is in force.
func (l *ledger) answer() {
	if !l.AskedAt.IsZero() {
		l.AskedAt, l.AnsweredAt, l.isChanged = time.Time{}, l.now, true
	}
}

// timeToRecord is ample for a replica to take the lease and record its run.
func timeToRecord(leaseDuration time.Duration) time.Duration { return 5 * shortPause(leaseDuration) }
