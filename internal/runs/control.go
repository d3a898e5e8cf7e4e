package runs

import (
	"cmp"
	"time"
)

// Control is what people have asked of a job. It has its own key and lock, because a run holds the job's lease for long.
//
// Its times are by the clocks of those who ask, and each is later than the one that it replaces. So the later one counts.
type Control struct {
	Suspension  Suspension `json:"suspension,omitzero"`
	TriggeredAt time.Time  `json:"triggeredAt,omitzero"`

	// Formats before 11 ignore these, and drop them.
	Stop    StopRequest `json:"stop,omitzero"`
	Preview *Preview    `json:"preview,omitempty"`
}

// Suspension is the result of the latest Suspend or Resume.
type Suspension struct {
	IsOn      bool      `json:"on"`
	ChangedAt time.Time `json:"changedAt"`
	BeganAt   time.Time `json:"beganAt,omitzero"` // if it has ended; formats before 11 lack it
}

// Covers reports whether the job was suspended at t.
func (s Suspension) Covers(t time.Time) bool {
	if s.IsOn {
		return !t.Before(s.ChangedAt)
	}
	return !t.Before(s.BeganAt) && !t.After(s.ChangedAt)
}

// StopRequest is the result of the latest Stop. It names a tick and no run, so that it also reaches a takeover or a retry.
type StopRequest struct {
	At   time.Time `json:"at"` // it also stops or withdraws the triggers before this time
	Tick time.Time `json:"tick,omitzero"`
}

// Merge returns the later one of each request, and the Preview of c.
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

// For returns c without what was asked of a former job with the name of r.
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

// triggersThrough returns the time up to which triggers have had their run. Formats before 9 drop it.
func (r LastRun) triggersThrough() time.Time { return cmp.Or(r.TriggeredAt, r.Start) }

// IsUnfinished reports whether the tick of r has a run in progress, or one to come: a takeover or a retry.
func (r LastRun) IsUnfinished() bool { return r.Outcome == Running || !r.RetryAt.IsZero() }

// Stops reports whether c asks to end the tick of r, which is unfinished.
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
