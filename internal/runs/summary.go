package runs

import (
	"context"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Summary is the state of a job, for people.
type Summary struct {
	LastRun
	IsRunning bool `json:"running"`
	// IsSuspended means that a request or Job.Suspend has suspended the job.
	IsSuspended bool `json:"suspended"`
	// IsTriggered means that a trigger waits for its run.
	IsTriggered bool `json:"triggerWaits,omitempty"`
	// NextRun is when the next retry or tick is due. Suspended ticks do not count.
	NextRun time.Time `json:"nextRun,omitzero"`
	// Result is the text of the Problem if Bad is set. Otherwise it describes the Outcome.
	Result string `json:"result"`
	Bad    bool   `json:"bad,omitempty"`
	Reason Reason `json:"reason,omitempty"`
}

// Summarize returns the state of a job, or nil if there is none, or if the Redis user may not read it. held is the fencing token of
// the job's lease as the caller has just read it, or 0.
func Summarize(ctx context.Context, m *redlock.Manager, keys candidate.Keys, held uint64) (*Summary, error) {
	s, held, err := Observe(ctx, m, keys, held)
	if err != nil || s.Shown().IsEmpty() {
		return nil, err
	}
	return NewSummary(s.Shown(), s.Requests(), held, time.Now()), nil
}

// Observe reads as much of the State as the Redis user may read. It also returns the fencing token of the lease. That token is read again
// if the record has a run in progress with another token.
func Observe(ctx context.Context, m *redlock.Manager, keys candidate.Keys, held uint64) (_ State, _ uint64, err error) {
	var s State
	s.Record, err = Read(ctx, m, keys.LastRun)
	if err == nil && s.Record.Outcome == Running && s.Record.Fence != held {
		// The run may have begun, and even ended, since the caller read the lease.
		s.Record, held, err = readWithHolder(ctx, m, keys)
	}
	if mayHavePreview := s.Record.IsEmpty() && held == 0; err == nil && (s.Record.IsScheduled() || mayHavePreview) {
		s.Control, err = readControl(ctx, m, keys)
	}
	if candidate.IsNoPermission(err) {
		err = nil
	}
	return s.At(time.Now()), held, err
}

func readWithHolder(ctx context.Context, m *redlock.Manager, keys candidate.Keys) (r LastRun, held uint64, err error) {
	h, err := candidate.Read(ctx, m, keys)
	if err == nil {
		r, err = Read(ctx, m, keys.LastRun)
	}
	return r, h.Epoch, err
}

// NewSummary describes a job by its record and its requests. held is the fencing token of the job's lease, or 0.
func NewSummary(r LastRun, c Control, held uint64, now time.Time) *Summary {
	s := &Summary{
		LastRun: r, IsRunning: r.Outcome == Running && r.Fence == held, IsSuspended: c.Suspension.IsOn || r.Suspend, IsTriggered: r.Awaits(c),
		Result: r.describe(),
	}
	if c.Stops(r) {
		s.RetryAt = time.Time{}
	}
	s.NextRun = Earliest(s.TickDue(), s.RetryAt)
	s.SetProblem(s.findProblem(c, held, now))
	return s
}

// describe returns the Result of a job that has no Problem.
func (r LastRun) describe() string {
	switch {
	case r.Outcome != "":
		return string(r.Outcome)
	case !r.ScheduledAt.IsZero() && r.FirstTick().IsZero():
		return "its schedule has no tick to come"
	default:
		return "waits for its first tick"
	}
}

// TickDue returns when the run of the next tick is due. That is the zero Time if there is no such tick, or if the job is suspended.
func (s *Summary) TickDue() time.Time {
	if s.IsSuspended || s.FirstTick().IsZero() {
		return time.Time{}
	}
	return s.FirstTick().Add(s.Offset)
}

// LastOutcome returns the Outcome of the last run. A run that is Running but no longer holds the lease counts as Interrupted.
func (s *Summary) LastOutcome() Outcome {
	if s.Outcome == Running && !s.IsRunning {
		return Interrupted
	}
	return s.Outcome
}

// History returns the terms of the job, the oldest first. The reason of a run of package cronjob is its Outcome, or Interrupted.
func (r LastRun) History(ctx context.Context, m *redlock.Manager, keys candidate.Keys) ([]redlock.Term, error) {
	counter := keys.Epoch
	if r.IsScheduled() {
		counter = keys.Fence
	}
	terms, err := m.History(ctx, keys.Lease, counter)
	return slices.DeleteFunc(terms, r.isOfFormerJob), err
}

// isOfFormerJob reports whether t is older than the job of r. A triggered run can begin before a Since that is rounded up.
func (r LastRun) isOfFormerJob(t redlock.Term) bool {
	knowsItsRuns := r.FirstFence != 0 || r.IsScheduled() && r.Outcome == ""
	switch {
	case r.FirstFence != 0 && t.Epoch >= r.FirstFence:
		return false
	case knowsItsRuns && !r.Forgotten.At.IsZero():
		return true // Times cannot tell: a late node keeps the former job's terms and that of Forget, which other clocks have dated.
	default:
		return t.Start.Before(r.Since) || t.Start.Before(r.Forgotten.At)
	}
}
