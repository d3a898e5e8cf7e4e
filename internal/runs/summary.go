package runs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Summary is the state of a job, for people.
type Summary struct {
	LastRun
	IsRunning   bool      `json:"running"`
	IsSuspended bool      `json:"suspended"`              // by a request, or by its program
	IsTriggered bool      `json:"triggerWaits,omitempty"` // and that run has not begun
	NextRun     time.Time `json:"nextRun,omitzero"`       // the next tick with its offset; zero while it is suspended
	Result      string    `json:"result"`
	Bad         bool      `json:"bad,omitempty"`
}

// Summarize returns the state of a job, or nil if there is none, or if the Redis user may not read it. held is the fencing token of
// the job's lease as the caller has just read it, or 0.
func Summarize(ctx context.Context, m *redlock.Manager, keys candidate.Keys, held uint64) (*Summary, error) {
	r, err := Read(ctx, m, keys.LastRun)
	if err == nil && r.Outcome == Running && r.Fence != held { // it may have begun since, and even ended
		r, held, err = readWithHolder(ctx, m, keys)
	}
	if candidate.IsForbidden(err) {
		return nil, nil
	}
	if err != nil || r == (LastRun{}) {
		return nil, err
	}
	var c Control
	if r.IsScheduled() {
		if c, err = ReadControl(ctx, m, keys, r); err != nil && !candidate.IsForbidden(err) {
			return nil, err
		}
	}
	return summarize(r, c.Since(r.Since), held, time.Now()), nil
}

func readWithHolder(ctx context.Context, m *redlock.Manager, keys candidate.Keys) (r LastRun, held uint64, err error) {
	h, err := candidate.Read(ctx, m, keys)
	if err == nil {
		r, err = Read(ctx, m, keys.LastRun)
	}
	return r, h.Epoch, err
}

func summarize(r LastRun, c Control, held uint64, now time.Time) *Summary {
	s := &Summary{
		LastRun: r, IsRunning: r.Outcome == Running && r.Fence == held, IsSuspended: c.Suspension.IsOn || r.Suspend, IsTriggered: r.Awaits(c),
	}
	if !s.IsSuspended && !r.Next.IsZero() {
		s.NextRun = r.Next.Add(r.Offset)
	}
	if problem := s.problem(c, held, now); problem != "" {
		s.Result, s.Bad = problem, true
	} else {
		s.Result = cmp.Or(string(r.Outcome), "waits for its first tick")
	}
	return s
}

// LastOutcome is the Outcome of the last run, or Interrupted if that is Running without its lease.
func (s *Summary) LastOutcome() Outcome {
	if s.Outcome == Running && !s.IsRunning {
		return Interrupted
	}
	return s.Outcome
}

const (
	// overdueAfter allows for clocks that differ, and for a lock delay.
	overdueAfter = time.Minute

	tickLayout = "2006-01-02 15:04:05 -07:00"
)

// problem says why the job is not running as it should, or returns "".
func (s *Summary) problem(c Control, held uint64, now time.Time) string {
	switch isOverdue := !s.NextRun.IsZero() && now.Sub(s.NextRun) > overdueAfter; {
	case s.LastOutcome() == Interrupted:
		return "interrupted: its process died, stopped or lost the lease"
	case isOverdue && s.IsRunning:
		return "overdue: the tick of " + s.Next.Format(tickLayout) + " waits for this run"
	case isOverdue && held != 0 && held != s.Fence:
		return "overdue: the tick of " + s.Next.Format(tickLayout) + " waits for a holder of the lease that runs no job"
	case isOverdue:
		return "overdue: no replica has begun the tick of " + s.Next.Format(tickLayout)
	case s.IsTriggered && !s.IsRunning && now.Sub(c.TriggeredAt) > overdueAfter && now.Sub(s.End) > overdueAfter:
		return "overdue: no replica has begun the run that was triggered at " + c.TriggeredAt.Format(tickLayout)
	case s.LastMissed.After(s.Tick):
		return "missed the tick of " + s.LastMissed.Format(tickLayout)
	case !s.RetryAt.IsZero():
		return "failed, with a retry at " + s.RetryAt.Format(tickLayout) + ": " + s.Error
	case s.Outcome == Failed:
		return "failed: " + s.Error
	default:
		return ""
	}
}

// History returns the terms of the job, the oldest first. The reason of a run of package cronjob is its Outcome, or Interrupted.
func (r LastRun) History(ctx context.Context, m *redlock.Manager, keys candidate.Keys) ([]redlock.Term, error) {
	counter := keys.Epoch
	if r.IsScheduled() {
		counter = keys.Fence
	}
	terms, err := m.History(ctx, keys.Lease, counter)
	return slices.DeleteFunc(terms, func(t redlock.Term) bool { return t.Start.Before(r.Since) }), err // those of a former job
}
