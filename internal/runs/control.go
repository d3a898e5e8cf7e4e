package runs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Control is what people have asked of a job. It has its own key and lock, because a run holds the job's lease for long.
//
// Its times are by the clocks of those who ask, and each is later than the one that it replaces. So the later one counts.
type Control struct {
	Suspension  Suspension `json:"suspension,omitzero"`
	TriggeredAt time.Time  `json:"triggeredAt,omitzero"`
}

// Suspension is the result of the latest Suspend or Resume.
type Suspension struct {
	IsOn      bool      `json:"on"`
	ChangedAt time.Time `json:"changedAt"`
}

// Merge returns the later one of each request.
func (c Control) Merge(other Control) Control {
	if other.Suspension.ChangedAt.After(c.Suspension.ChangedAt) {
		c.Suspension = other.Suspension
	}
	if other.TriggeredAt.After(c.TriggeredAt) {
		c.TriggeredAt = other.TriggeredAt
	}
	return c
}

// Since returns c without what was asked before t.
func (c Control) Since(t time.Time) Control {
	if c.Suspension.ChangedAt.Before(t) {
		c.Suspension = Suspension{}
	}
	if c.TriggeredAt.Before(t) {
		c.TriggeredAt = time.Time{}
	}
	return c
}

// Awaits reports whether c has a trigger whose run has not begun.
func (r LastRun) Awaits(c Control) bool { return c.TriggeredAt.After(r.triggersThrough()) }

// triggersThrough returns the time up to which triggers have had their run. Formats before 9 drop it.
func (r LastRun) triggersThrough() time.Time { return cmp.Or(r.TriggeredAt, r.Start) }

// ReadControl returns what has been asked of the job whose last run is r. That has a copy of the suspension, which the replicas
// write back if Redis loses it. The copy is returned also with an error.
func ReadControl(ctx context.Context, m *redlock.Manager, keys candidate.Keys, r LastRun) (Control, error) {
	var stored Control
	value, _, err := m.Load(ctx, keys.Control)
	if err == nil && json.Unmarshal([]byte(value), &stored) != nil {
		stored = Control{} // the next request replaces it
	}
	return stored.Merge(Control{Suspension: r.Suspension}), err
}

// Suspend lets all replicas skip the ticks of a job.
func Suspend(ctx context.Context, m *redlock.Manager, keys candidate.Keys) error {
	return request(ctx, m, keys, setSuspension(true))
}

// Resume ends a Suspend.
func Resume(ctx context.Context, m *redlock.Manager, keys candidate.Keys) error {
	return request(ctx, m, keys, setSuspension(false))
}

// Trigger asks for one run between the ticks of a job.
func Trigger(ctx context.Context, m *redlock.Manager, keys candidate.Keys) error {
	return request(ctx, m, keys, func(c Control, r LastRun) Control {
		c.TriggeredAt = nowOrAfter(c.TriggeredAt, r.triggersThrough(), r.Since)
		return c
	})
}

// change returns the Control that follows from a request.
type change func(Control, LastRun) Control

func setSuspension(isOn bool) change {
	return func(c Control, r LastRun) Control {
		if c.Suspension.IsOn != isOn {
			c.Suspension = Suspension{IsOn: isOn, ChangedAt: nowOrAfter(c.Suspension.ChangedAt, r.Since)}
		}
		return c
	}
}

// nowOrAfter returns the present time, unless this clock is behind one of these times.
func nowOrAfter(times ...time.Time) time.Time {
	latest := time.Now().Round(0)
	for _, t := range times {
		if !latest.After(t) {
			latest = t.Add(time.Millisecond)
		}
	}
	return latest
}

// requestTime is the TTL of the lock of a request.
const requestTime = 10 * time.Second

func request(ctx context.Context, m *redlock.Manager, keys candidate.Keys, apply change) error {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTime) // the lock of a dead process has to expire
	defer cancel()
	_, isChanged, err := readAndApply(ctx, m, keys, apply)
	if isChanged { // otherwise the release would wake all replicas in vain
		err = applyUnderLock(ctx, m, keys, apply)
	}
	if candidate.IsForbidden(err) {
		return fmt.Errorf("the Redis user needs ~%s* +set +incr +del +publish: %w", keys.ControlLock, err)
	}
	return err
}

func readAndApply(ctx context.Context, m *redlock.Manager, keys candidate.Keys, apply change) (_ Control, isChanged bool, _ error) {
	r, err := Read(ctx, m, keys.LastRun)
	if err != nil {
		return Control{}, false, err
	}
	before, err := ReadControl(ctx, m, keys, r)
	before = before.Since(r.Since)
	after := apply(before, r)
	return after, err == nil && after != before, err
}

func applyUnderLock(ctx context.Context, m *redlock.Manager, keys candidate.Keys, apply change) error {
	// With the time as a floor, the counter can be deleted: a node that still has an old value does not hide the new ones.
	floor := func(context.Context) (uint64, error) { return uint64(time.Now().UnixMilli()), nil }
	lock := m.NewLock(keys.ControlLock,
		redlock.WithExpiry(requestTime), redlock.WithQuorumFencing(keys.ControlFence), redlock.WithFenceFloor(floor))
	if err := lock.Lock(ctx); err != nil {
		return err
	}
	defer func() { _ = lock.Unlock(ctx) }() // a release that fails is repeated in the background
	c, isChanged, err := readAndApply(ctx, m, keys, apply)
	if !isChanged {
		return err
	}
	value, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return lock.Store(ctx, keys.Control, string(value), 0)
}
