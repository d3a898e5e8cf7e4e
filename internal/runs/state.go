package runs

import (
	"context"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// State is all that Redis has of a job, except its lease and its history.
type State struct {
	Record  LastRun
	Control Control
}

// ReadState returns the State of a job. If only its Control cannot be read, it returns the Record with the error.
func ReadState(ctx context.Context, m *redlock.Manager, keys candidate.Keys) (s State, err error) {
	if s.Record, err = Read(ctx, m, keys.LastRun); err == nil {
		s.Control, err = readControl(ctx, m, keys)
	}
	return s.At(time.Now()), err
}

func readControl(ctx context.Context, m *redlock.Manager, keys candidate.Keys) (Control, error) {
	value, _, err := m.Load(ctx, keys.Control)
	if err != nil {
		return Control{}, err
	}
	return ParseControl(value), nil
}

// ParseControl returns the requests in a stored value. A damaged value counts as empty, and the next
// request replaces it.
func ParseControl(value string) (c Control) {
	if !decode(value, &c) {
		return Control{}
	}
	return c
}

// Requests returns what has been asked of the job. The Record has a copy of the suspension, in case Redis loses the Control.
func (s State) Requests() Control {
	return s.Control.Merge(Control{Suspension: s.Record.Suspension}).For(s.Shown())
}

// Preview is a schedule that a replica cannot store in the record yet, because a lock delay or a run blocks the lease. A Preview only tells
// people what to expect. No replica acts on a Preview.
type Preview struct {
	// Over is the revision of the record that the Preview applies to. The Preview is void for any other revision.
	Over string `json:"over"`
	// Until is when the Preview expires, unless its replica renews it.
	Until       time.Time     `json:"until"`
	Next        time.Time     `json:"next,omitzero"`
	Offset      time.Duration `json:"offset,omitempty"`
	ScheduledAt time.Time     `json:"scheduledAt"`
	Since       time.Time     `json:"since,omitzero"`
	Suspend     bool          `json:"suspend,omitempty"`
	Fault       string        `json:"fault,omitempty"`
}

// revision changes whenever a job is stored or forgotten, and when a tick is accounted for or a run ends.
func (r LastRun) revision() string {
	return fmt.Sprintf("%d.%d.%d", r.Through.UnixMilli(), r.End.UnixMilli(), r.Forgotten.At.UnixMilli())
}

// At returns s without its Preview if the Preview has expired by t.
func (s State) At(t time.Time) State {
	if p := s.Control.Preview; p != nil && !p.Until.After(t) {
		s.Control.Preview = nil
	}
	return s
}

// Shown returns the record as people should see it: with the Preview.
func (s State) Shown() LastRun { return s.WithPreview(s.Record) }

// WithPreview returns r with the schedule of the Preview, if the Preview is valid and newer. r need not be stored yet.
func (s State) WithPreview(r LastRun) LastRun {
	p := s.Control.Preview
	if p == nil || p.Over != s.Record.revision() || !p.ScheduledAt.After(r.ScheduledAt) {
		return r
	}
	if r.Through.Before(p.Since) {
		r = LastRun{Forgotten: r.Forgotten}
	}
	r.Next, r.Offset, r.ScheduledAt, r.Since, r.Suspend, r.Fault = p.Next, p.Offset, p.ScheduledAt, p.Since, p.Suspend, p.Fault
	return r
}

// PreviewOf returns a Preview of the schedule in r. It returns nil if Shown has that schedule or a newer schedule already, and keeps it for
// another Tolerance.
func (s State) PreviewOf(r LastRun, now time.Time) *Preview {
	shown := s.At(now.Add(Tolerance)).Shown()
	isSame := r.Next.Equal(shown.Next) && r.Offset == shown.Offset && r.Suspend == shown.Suspend && r.Since.Equal(shown.Since)
	if isSame && shown.IsScheduled() || !r.ScheduledAt.After(shown.ScheduledAt) {
		return nil
	}
	return &Preview{
		Over: s.Record.revision(), Until: now.Add(2 * Tolerance),
		Next: r.Next, Offset: r.Offset, ScheduledAt: r.ScheduledAt, Since: r.Since, Suspend: r.Suspend, Fault: r.Fault,
	}
}
