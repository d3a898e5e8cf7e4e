package cronjob

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// version is the Job from one call of Set.
type version struct {
	Job
	// at is when this replica got the version.
	at time.Time
	// offset is the delay from a tick to its run, which follows from Job.Spread.
	offset time.Duration

	// scheduledAt identifies the version in the record, and orders the versions of all replicas. It lies up to 1ms after at, by a
	// hash of the identity. Otherwise two replicas that call Set at one instant would confuse their schedules.
	scheduledAt time.Time
}

// newVersion returns this replica's version of a job. fullName includes the namespace.
func newVersion(j Job, fullName, identity string, at time.Time) version {
	v := version{Job: j, at: at, scheduledAt: at.Add(hashToDuration(identity, time.Millisecond))}
	if j.Spread > 0 {
		v.offset = hashToDuration(fullName, j.Spread).Truncate(time.Millisecond)
	}
	return v
}

// hashToDuration returns a duration below limit that depends only on name.
func hashToDuration(name string, limit time.Duration) time.Duration {
	sum := sha256.Sum256([]byte(name))
	return time.Duration(binary.BigEndian.Uint64(sum[:]) % uint64(limit))
}

// next returns the first tick after t, or the zero Time.
func (j *Job) next(t time.Time) time.Time {
	tick, _ := j.nextOrFault(t)
	return tick
}

// nextOrFault returns the first tick after t, or the zero Time. If the Schedule is broken, fault says how.
func (j *Job) nextOrFault(t time.Time) (tick time.Time, fault string) {
	t = t.Round(0).In(j.TimeZone)
	if tick = j.Schedule.Next(t); tick.IsZero() || tick.After(t) {
		return tick, ""
	}
	return time.Time{}, fmt.Sprintf("the Schedule, a %T, gives %s as the tick after %s: its Next must return a later time, or the zero Time",
		j.Schedule, tick.Format(time.RFC3339Nano), t.Format(time.RFC3339Nano))
}

// maxYearsBetweenTicks is the gap between the leap days around 2100.
const maxYearsBetweenTicks = 8

// previous returns the last tick after Since and up to t, or the zero Time. It bisects, because a Schedule only looks forward.
func (j *Job) previous(t time.Time) time.Time {
	var last time.Time
	from, to := runs.Latest(j.Since, t.AddDate(-maxYearsBetweenTicks, 0, 0)), t
	for to.Sub(from) > time.Millisecond {
		middle := from.Add(to.Sub(from) / 2)
		if tick := j.next(middle); tick.IsZero() || tick.After(t) {
			to = middle
		} else {
			from, last = middle, tick
		}
	}
	if last.IsZero() || !j.next(last.Add(-1)).Equal(last) {
		return time.Time{} // An interval has no fixed ticks: only the record knew them.
	}
	return last
}

// isAfter reports whether r belongs to a former job with the same name.
func (j *Job) isAfter(r runs.LastRun) bool { return r.Through.Before(j.Since) }

// hasNextTick reports whether the job's Schedule gives the same next tick as r. Schedules cannot be compared in any other way.
func (j *Job) hasNextTick(r runs.LastRun) bool {
	tick, fault := j.nextOrFault(r.Through)
	return r.Next.Equal(tick) && (r.Fault == "") == (fault == "")
}

// agrees reports whether r has the schedule of v. A next tick that v has stored itself always matches, even if the Schedule gives a
// different answer on each call.
func (v *version) agrees(r runs.LastRun) bool {
	return r.Suspend == v.Suspend && r.Offset == v.offset && (r.ScheduledAt.Equal(v.scheduledAt) || v.hasNextTick(r))
}

// mergeEdits merges each edit that moves no tick into the version before it, which keeps its time. So setting the same job again changes
// nothing. through is the Through of the record.
func mergeEdits(versions []version, through time.Time) []version {
	if len(versions) == 1 {
		return versions
	}
	merged := []version{versions[0]}
	for _, v := range versions[1:] {
		former := &merged[len(merged)-1]
		from := through
		if len(merged) > 1 || through.IsZero() {
			from = runs.Latest(through, former.at)
		}
		if v.continues(former, from) {
			former.Job = v.Job
		} else {
			merged = append(merged, v)
		}
	}
	return merged
}

// maxCompared limits the number of ticks by which two versions are compared.
const maxCompared = 1000

// continues reports whether v and former have the same ticks, between from and the first tick after the edit.
func (v *version) continues(former *version, from time.Time) bool {
	if v.Suspend != former.Suspend || v.offset != former.offset || !v.Since.Equal(former.Since) {
		return false
	}
	for range maxCompared {
		tick, fault := former.nextOrFault(from)
		if !v.hasNextTick(runs.LastRun{Through: from, Next: tick, Fault: fault}) {
			return false
		}
		if tick.IsZero() || tick.After(v.at) {
			break
		}
		from = tick
	}
	return true
}

// applyEdits puts each version in force, unless the record has a newer schedule.
func (l *ledger) applyEdits(versions []version) {
	for i := range versions {
		switch v := &versions[i]; {
		case l.Through.IsZero() || v.isAfter(l.LastRun):
			l.beginJob(v)
		case l.ScheduledAt.IsZero(): // A command or an early format has written the record without a next tick.
			l.setSchedule(v)
		case !v.scheduledAt.After(l.ScheduledAt):
		case i > 0 && versions[i-1].agrees(l.LastRun):
			l.changeSchedule(&versions[i-1], v, v.at)
		case !v.agrees(l.LastRun):
			l.changeSchedule(nil, v, v.at)
		}
	}
}

// beginJob starts a new record. The ticks count from Job.Since only if Since is within the StartingDeadline. An older job may already have
// run ticks whose record Redis has lost.
func (l *ledger) beginJob(v *version) {
	origin := runs.Latest(v.Since.Round(0), runs.Earliest(runs.Latest(v.at, l.Forgotten.At), l.now))
	if origin.Sub(v.Since) < v.StartingDeadline && !l.Forgotten.At.After(v.Since) {
		origin = v.Since.Round(0)
	}
	l.LastRun, l.missed = runs.LastRun{Through: origin, Created: origin, Forgotten: l.Forgotten}, 0
	l.setSchedule(v)
}

// changeSchedule switches from the schedule of former to the schedule of v, at the given time. former is nil if this replica never had the
// stored schedule.
func (l *ledger) changeSchedule(former, v *version, at time.Time) {
	at = runs.Earliest(at, l.now) // The clock may have been set back.
	if former == nil && v.hasNextTick(l.LastRun) {
		former = v
	}
	l.passTicks(former, at)
	if !l.Next.Equal(v.next(l.Through)) {
		l.Through = runs.Latest(l.Through, at)
	}
	l.setSchedule(v)
}

// setSchedule stores the schedule of v in the record. Next becomes the first tick of v after Through.
func (l *ledger) setSchedule(v *version) {
	l.Next, l.Fault = v.nextOrFault(l.Through)
	l.Offset, l.Zone, l.ScheduledAt, l.AskedAt = v.offset, v.zone(l.now), v.scheduledAt, time.Time{}
	l.Since = runs.Latest(l.Since, v.Since.Round(0)) // Since never goes back, even if this replica still has a former job.
	if l.Suspend = v.Suspend; l.Suspend {
		l.Waiting = time.Time{}
	}
	l.isChanged = true
}

func (j *Job) zone(now time.Time) string { return now.In(j.TimeZone).Format("MST") }
