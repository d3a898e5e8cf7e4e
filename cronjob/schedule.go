package cronjob

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// Replicas may disagree about a schedule: during a deployment that changes it, or because their zones differ. The record has the
// next tick and Job.Suspend, and the replica that began last decides them.

// withSchedule returns r with the next tick that counts, and reports whether that differs from the stored one.
func (w *worker) withSchedule(r runs.LastRun) (_ runs.LastRun, isChanged bool) {
	switch {
	case r.Through.IsZero() || w.isAfter(r): // a new job has no past
		r = runs.LastRun{Through: w.origin(), Created: w.origin()}
	case r.ScheduledAt.IsZero(): // the writer stores no next tick
	case w.agrees(r) || w.isOutdated(r):
		return r, false
	case w.hasNextTick(r) && r.Suspend:
		r = w.skipThrough(r, w.began)
	case w.hasNextTick(r):
	case !r.Next.IsZero() && !r.Next.After(w.began) && !r.Suspend: // the former schedule has a tick left
		return r, false
	case w.began.After(r.Through): // nor has a new schedule
		r.Through = w.began
	}
	return w.withNextTick(r), true
}

// isAfter reports whether r is of a former job with the same name.
func (j *Job) isAfter(r runs.LastRun) bool { return r.Through.Before(j.Since) }

// origin returns from when the ticks of a job without a record count. One that is not young may have run ticks that Redis has lost.
func (w *worker) origin() time.Time {
	if w.began.Sub(w.Since) < w.StartingDeadline {
		return w.Since.Round(0)
	}
	return w.began
}

// offsetOf returns the part of the spread by which a job runs after its ticks.
func offsetOf(name string, spread time.Duration) time.Duration {
	if spread == 0 {
		return 0
	}
	sum := sha256.Sum256([]byte(name))
	return time.Duration(binary.BigEndian.Uint64(sum[:]) % uint64(spread)).Truncate(time.Millisecond)
}

// withNextTick returns r with the next tick of this replica's schedule.
func (w *worker) withNextTick(r runs.LastRun) runs.LastRun {
	r.Next, r.Offset, r.Zone, r.ScheduledAt = w.next(r.Through), w.offset, w.zone(), w.began
	r.Suspend = w.Suspend
	if w.Since.After(r.Since) { // this replica may still have a former job
		r.Since = w.Since.Round(0)
	}
	return r
}

func (w *worker) zone() string { return w.s.now().In(w.TimeZone).Format("MST") }

func (w *worker) hasNextTick(r runs.LastRun) bool { return r.Next.Equal(w.next(r.Through)) }

func (w *worker) agrees(r runs.LastRun) bool { return w.hasNextTick(r) && r.Suspend == w.Suspend }

// isOutdated reports whether a replica that began later has stored another schedule.
func (w *worker) isOutdated(r runs.LastRun) bool {
	return !r.ScheduledAt.IsZero() && !w.began.After(r.ScheduledAt) && !w.agrees(r)
}

// dueAt returns when this replica begins the next tick of r, or the zero Time. It leaves that of another schedule to the replicas
// that have it, and returns to its own schedule only if they are gone.
func (w *worker) dueAt(r runs.LastRun) time.Time {
	switch due := r.Next.Add(w.offset); {
	case r.Next.IsZero():
		return time.Time{}
	case w.isOutdated(r):
		return due.Add(min(w.s.cfg.LeaseDuration, w.StartingDeadline/2))
	default:
		return due
	}
}

var errOtherSchedule = errors.New("unless a deployment is changing it, give all replicas the same Schedule and TimeZone")

// reportOtherSchedule logs once for each tick that this replica follows the schedule of another. It leaves time for an edit to
// reach all replicas.
func (w *worker) reportOtherSchedule(r runs.LastRun) {
	isOld := w.s.now().Sub(r.ScheduledAt) >= w.s.cfg.LeaseDuration
	if w.isOutdated(r) && !w.hasNextTick(r) && isOld && !r.Through.Equal(w.reportedThrough) {
		w.reportedThrough = r.Through
		w.log.Error(errOtherSchedule, "A newer replica has another schedule, which counts",
			"theirNextTick", r.Next, "theirZone", r.Zone, "ownNextTick", w.next(r.Through), "ownZone", w.zone())
	}
}
