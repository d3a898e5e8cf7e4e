package cronjob

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// memory is what a replica knows of Redis. It outlasts a loss of data, and then replaces what was lost.
type memory struct {
	record     runs.LastRun  // the latest that this replica has read or made
	lost       *runs.LastRun // the older record that Redis has instead, or nil
	quietSince time.Time     // when the schedule in record last showed a sign of life, or was asked for one
	held       uint64        // the fencing token of the lease, as far as it is known

	requests runs.Control // the latest of each
	control  runs.Control // as Redis has it

	hasRead      bool
	mayRequest   bool // the Redis user has the right to read the Control
	sawForgotten bool // the job was forgotten while this replica had it
}

// stored returns what Redis has.
func (m *memory) stored() runs.State {
	if m.lost != nil {
		return runs.State{Record: *m.lost, Control: m.control}
	}
	return runs.State{Record: m.record, Control: m.control}
}

// learn takes a record that has been read. It returns the ticks that nobody has accounted for, because Redis had lost the record and
// another replica has taken the job for new.
func (m *memory) learn(stored runs.LastRun, job *version, now time.Time) (skipped ledger) {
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
	stored.Forgotten = m.record.Forgotten // formats before 11 drop it
	m.adopt(stored, now)
	return skipped
}

// adopt takes a record that Redis has.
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

// learnControl takes a Control that has been read.
func (m *memory) learnControl(c runs.Control) {
	m.control, m.requests, m.mayRequest = c, m.requests.Merge(c), true
}

// hasDeleted reports whether another replica has forgotten the job because what it stands for is gone, and nobody has set it anew.
func (m *memory) hasDeleted(job *version) bool {
	since := m.record.Forgotten.Since
	return m.sawForgotten && m.record.IsEmpty() && !since.IsZero() && !job.Since.After(since)
}

// isAhead reports whether a knows more than b.
func isAhead(a, b runs.LastRun) bool {
	switch aRuns, bRuns := a.Outcome == runs.Running, b.Outcome == runs.Running; {
	case isRecreated(b, a):
		return true
	case isRecreated(a, b):
		return false
	case !a.Through.Equal(b.Through):
		return a.Through.After(b.Through)
	case !a.Tick.Equal(b.Tick): // a triggered run, or that of a tick that has waited
		return a.Fence > b.Fence && a.Start.After(b.Start)
	case aRuns && !b.IsUnfinished() || bRuns && !a.IsUnfinished():
		return bRuns
	case a.Attempt != b.Attempt:
		return a.Attempt > b.Attempt
	default:
		return bRuns && !aRuns
	}
}

// isRecreated reports whether a newcomer has made r because Redis had lost former, and no tick has passed in it since.
func isRecreated(r, former runs.LastRun) bool {
	return r.Outcome == "" && r.LastMissed.IsZero() && isSameJob(r, former) && r.Created.After(former.Created)
}

// isSameJob reports whether r is for the same job as former, and not for a later one with its name.
func isSameJob(r, former runs.LastRun) bool {
	return !former.Through.IsZero() && !r.Since.After(former.Through)
}
