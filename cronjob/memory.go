package cronjob

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// memory is what a replica remembers of a job's keys. If Redis loses data, the replica restores the keys from this memory.
type memory struct {
	// record is the latest record that this replica has read or made.
	record runs.LastRun
	// lost is nil unless Redis lacks the latest record. It then points to the older record that Redis has.
	lost *runs.LastRun
	// readAt is when this replica last read or checked the record, by the monotonic clock.
	readAt time.Time
	// quietSince is when this replica last saw the record get a new schedule, tick, question or answer. See rollout.go.
	quietSince time.Time
	// held is the last known fencing token of the lease, or 0.
	held uint64

	// requests has the latest request of each kind, even if Redis has lost that request.
	requests runs.Control
	// control has the requests as Redis stores them.
	control runs.Control

	hasRead bool
	// mayRequest means that the Redis user has the right to read the Control.
	mayRequest bool
	// sawForgotten means that the job was forgotten while this replica had the job.
	sawForgotten bool
}

// stored returns what Redis has.
func (m *memory) stored() runs.State {
	if m.lost != nil {
		return runs.State{Record: *m.lost, Control: m.control}
	}
	return runs.State{Record: m.record, Control: m.control}
}

// observe merges a record that was read from Redis into the memory. If Redis lost the record and another replica began the job anew, nobody
// has accounted for the ticks in between. observe returns those ticks as missed.
func (m *memory) observe(stored runs.LastRun, job *version, now time.Time) (skipped ledger) {
	if stored.Forgotten.At.After(m.record.Forgotten.At) {
		m.record, m.sawForgotten = runs.LastRun{Forgotten: stored.Forgotten}, m.hasRead
	}
	m.hasRead = true
	m.requests = m.requests.Merge(runs.Control{Suspension: stored.Suspension})
	if isAhead(m.record, stored) && !job.isAfter(m.record) {
		m.lost = &stored
		return ledger{}
	}
	if isSameJob(stored, m.record) && stored.Created.After(m.record.Through) {
		skipped = ledger{LastRun: m.record, requests: m.requests, oldest: stored.Created}
		skipped.passTicks(job, stored.Created)
		skipped.missWaitingTick()
	}
	stored.Forgotten = m.record.Forgotten // Formats before 11 drop this field.
	m.adopt(stored, now)
	return skipped
}

// adopt makes r the latest record, and assumes that Redis has r too.
func (m *memory) adopt(r runs.LastRun, now time.Time) {
	former := &m.record
	isQuiet := r.ScheduledAt.Equal(former.ScheduledAt) && r.Through.Equal(former.Through) &&
		r.AskedAt.Equal(former.AskedAt) && r.AnsweredAt.Equal(former.AnsweredAt)
	if !isQuiet {
		m.quietSince = now
	}
	switch {
	case r.Outcome != runs.Running || r.HasStopped():
		m.held = 0
	case r.Fence != former.Fence:
		m.held = r.Fence
	}
	m.record, m.lost = r, nil
}

// observeControl merges a Control that was read from Redis into the memory.
func (m *memory) observeControl(c runs.Control) {
	m.control, m.requests, m.mayRequest = c, m.requests.Merge(c), true
}

// hasDeleted reports whether another replica has ended the job with Scheduler.Forget, and nobody has set the job anew. Only a job with a
// Since ends in this way.
func (m *memory) hasDeleted(job *version) bool {
	since := m.record.Forgotten.Since
	return m.sawForgotten && m.record.IsEmpty() && !since.IsZero() && !job.Since.After(since)
}

// isAhead reports whether record a is more up to date than record b.
func isAhead(a, b runs.LastRun) bool {
	switch aRuns, bRuns := a.Outcome == runs.Running, b.Outcome == runs.Running; {
	case isRecreated(b, a):
		return true
	case isRecreated(a, b):
		return false
	case !a.Through.Equal(b.Through):
		return a.Through.After(b.Through)
	case !a.Tick.Equal(b.Tick): // Triggered runs and runs of a Waiting tick do not move Through.
		return a.Fence > b.Fence && a.Start.After(b.Start)
	case aRuns && !b.IsUnfinished() || bRuns && !a.IsUnfinished():
		return bRuns
	case a.Attempt != b.Attempt:
		return a.Attempt > b.Attempt
	default:
		return bRuns && !aRuns
	}
}

// isRecreated reports whether a new replica created r because Redis had lost former. It is false once r has a run or a missed tick.
func isRecreated(r, former runs.LastRun) bool {
	return r.Outcome == "" && r.LastMissed.IsZero() && isSameJob(r, former) && r.Created.After(former.Created)
}

// isSameJob reports whether r belongs to the same job as former, and not to a later job with the same name.
func isSameJob(r, former runs.LastRun) bool {
	return !former.Through.IsZero() && !r.Since.After(former.Through)
}
