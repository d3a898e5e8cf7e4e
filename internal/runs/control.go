package runs

import (
	"cmp"
	"time"
)

// Control has the requests to a job: suspend, resume, trigger and stop. It has its own key and lock, because a run may hold the job's lease
// for a long time.
//
// Each request has a time by its sender's clock. That time is always after the time of the request that it replaces, so the later request
// wins.
type Control struct {
	Suspension  Suspension `json:"suspension,omitzero"`
	TriggeredAt time.Time  `json:"triggeredAt,omitzero"`

	// Formats before 11 ignore and drop the fields below.
	Stop    StopRequest `json:"stop,omitzero"`
	Preview *Preview    `json:"preview,omitempty"`
}

// Suspension is the result of the latest Suspend or Resume.
type Suspension struct {
	IsOn      bool      `json:"on"`
	ChangedAt time.Time `json:"changedAt"`
	// BeganAt is the start of a suspension that has ended. Formats before 11 lack this field.
	BeganAt time.Time `json:"beganAt,omitzero"`
}

// Covers reports whether the job was suspended at t.
func (s Suspension) Covers(t time.Time) bool {
	if s.IsOn {
		return !t.Before(s.ChangedAt)
	}
	return !t.Before(s.BeganAt) && !t.After(s.ChangedAt)
}

// StopRequest is the result of the latest Stop. It names a tick instead of a run, so that it also stops a takeover or a retry.
type StopRequest struct {
	// At is the time of the request. Triggers before this time are stopped or withdrawn too.
	At   time.Time `json:"at"`
	Tick time.Time `json:"tick,omitzero"`
}

// Merge returns the later request of each kind, and the Preview of c.
func (c Control) Merge(other Control) Control {
	if other.Suspension.ChangedAt.After(c.Suspension.ChangedAt) {
		c.Suspension = other.Suspension
	}
	if other.TriggeredAt.After(c.TriggeredAt) {
		c.TriggeredAt = other.TriggeredAt
	}
	if other.Stop.At.After(c.Stop.At) {
		c.Stop = other.Stop
	}
	return c
}

// For returns the requests that apply to the job of r. It drops requests to a former job with the same name.
func (c Control) For(r LastRun) Control {
	began := r.began()
	if c.Suspension.ChangedAt.Before(began) {
		c.Suspension = Suspension{}
	}
	if c.TriggeredAt.Before(began) {
		c.TriggeredAt = time.Time{}
	}
	if c.Stop.At.Before(began) {
		c.Stop = StopRequest{}
	}
	return c
}

// began returns the time from which requests are meant for the job of r.
func (r LastRun) began() time.Time { return Latest(r.Since, r.Forgotten.At) }

// Awaits reports whether c has a trigger whose run has not begun.
func (r LastRun) Awaits(c Control) bool {
	return c.TriggeredAt.After(Latest(r.triggersThrough(), c.Stop.At))
}

// triggersThrough returns the time up to which triggers have had their run. It falls back to Start, because formats before 9 drop
// TriggeredAt.
func (r LastRun) triggersThrough() time.Time { return cmp.Or(r.TriggeredAt, r.Start) }

// IsUnfinished reports whether the tick of r is running, or waits for a takeover or a retry.
func (r LastRun) IsUnfinished() bool { return r.Outcome == Running || !r.RetryAt.IsZero() }

// Stops reports whether the tick of r is unfinished and c asks to stop that tick.
func (c Control) Stops(r LastRun) bool {
	switch {
	case !r.IsUnfinished() || r.Unscheduled:
		return false
	case r.Triggered:
		return c.Stop.At.After(r.TriggeredAt)
	default:
		return !c.Stop.At.IsZero() && c.Stop.Tick.Equal(r.Tick)
	}
}

// Latest returns the latest of some times.
func Latest(times ...time.Time) (latest time.Time) {
	for _, t := range times {
		if t.After(latest) {
			latest = t
		}
	}
	return latest
}

// Earliest returns the earliest of the times that are not zero, or the zero Time.
func Earliest(times ...time.Time) (earliest time.Time) {
	for _, t := range times {
		if !t.IsZero() && (earliest.IsZero() || t.Before(earliest)) {
			earliest = t
		}
	}
	return earliest
}
