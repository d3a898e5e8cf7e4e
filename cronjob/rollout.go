package cronjob

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// Replicas have different schedules during a rollout that changes the schedule, or if their zones differ. The schedule that was set last is
// in force. It stays in force only while some replica has it, because the rollout may be undone.
//
// Replicas send nothing between ticks, so nobody knows who is alive. A replica with an older schedule therefore asks, by setting AskedAt in
// the record. The write wakes the other replicas. A replica that has the schedule in force answers by clearing AskedAt. Without an answer
// for a LeaseDuration, the older replica reverts to its own schedule. That schedule then counts from the last answer, so that none of its
// ticks is lost.

// answerTimeout returns how long the other replicas have to answer. If this replica has to poll, the others probably poll too, and see the
// question only at their next poll.
func (f *facts) answerTimeout() time.Duration {
	if f.isPolling {
		return f.leaseDuration + pollWithoutChannel + maxSleep
	}
	return f.leaseDuration
}

// followOrRevert asks whether any replica has the newer schedule, and reverts to the schedule of job if none answers within timeout.
// It returns when its next step is due. The record has stood still since quietSince.
func (l *ledger) followOrRevert(job *version, quietSince time.Time, timeout time.Duration) (due time.Time) {
	lastSeen := runs.Earliest(runs.Latest(l.ScheduledAt, l.AnsweredAt, l.Through), quietSince)
	due = endOfWait(quietSince, timeout, l.now)
	if l.AskedAt.IsZero() {
		due = runs.Latest(due, l.timeToAsk(job, lastSeen, timeout))
	}
	switch {
	case l.now.Before(due):
		return due
	case l.AskedAt.IsZero():
		l.AskedAt, l.isChanged = l.now, true
		return l.now.Add(timeout)
	}
	from := runs.Latest(lastSeen, job.at)
	// The newer replica may only be restarting, so its due tick still runs. A suspended schedule gets no such exception, which would only
	// skip a tick of this replica.
	if !l.Next.After(l.now) && !l.Suspend {
		from = runs.Latest(from, l.Next)
	}
	l.changeSchedule(nil, job, from)
	return time.Time{}
}

// timeToAsk returns when to ask next whether any replica has the newer schedule. The pauses double, because a disagreement may last. But a
// replica always asks in time for its own next tick. It also asks soon after a tick of the newer schedule that nobody has begun.
func (l *ledger) timeToAsk(job *version, lastSeen time.Time, timeout time.Duration) time.Time {
	at := lastSeen.Add(lastSeen.Sub(l.ScheduledAt))
	if own := job.next(lastSeen); !own.IsZero() {
		at = runs.Earliest(at, own.Add(job.offset).Add(-timeout))
	}
	if theirs := l.tickDue(); !theirs.IsZero() {
		at = runs.Earliest(at, theirs.Add(timeToRecord(timeout)))
	}
	return at
}

// answer confirms to a replica that has asked that the stored schedule is still in use. The caller must have that schedule.
func (l *ledger) answer() {
	if !l.AskedAt.IsZero() {
		l.AskedAt, l.AnsweredAt, l.isChanged = time.Time{}, l.now, true
	}
}

// timeToRecord returns a generous time for a replica to take the lease and record its run.
func timeToRecord(leaseDuration time.Duration) time.Duration { return 5 * shortPause(leaseDuration) }
