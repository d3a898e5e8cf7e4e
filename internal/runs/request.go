package runs

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Request is a change to the Control of a job. It gets the current Control and record, and returns the new Control.
type Request func(c Control, r LastRun, now time.Time) Control

// Suspend lets all replicas skip the ticks of a job.
func Suspend(c Control, r LastRun, now time.Time) Control {
	if !c.Suspension.IsOn {
		c.Suspension = Suspension{IsOn: true, ChangedAt: after(now, c.Suspension.ChangedAt, r.began())}
	}
	return c
}

// Resume ends a Suspend.
func Resume(c Control, _ LastRun, now time.Time) Control {
	if began := c.Suspension.ChangedAt; c.Suspension.IsOn {
		c.Suspension = Suspension{BeganAt: began, ChangedAt: after(now, began)}
	}
	return c
}

// Trigger asks for one run between the ticks of a job.
func Trigger(c Control, r LastRun, now time.Time) Control {
	c.TriggeredAt = after(now, c.TriggeredAt, c.Stop.At, r.triggersThrough(), r.began())
	return c
}

// Stop ends the tick that is unfinished, and withdraws a trigger that waits.
func Stop(c Control, r LastRun, now time.Time) Control {
	if r.Awaits(c) || r.IsUnfinished() && !r.Unscheduled && !c.Stops(r) {
		c.Stop = StopRequest{At: after(now, c.Stop.At, c.TriggeredAt, r.TriggeredAt, r.began()), Tick: r.Tick}
		c.TriggeredAt = time.Time{}
	}
	return c
}

// Publish is the Request of a replica. It restores the requests that Redis has lost, and sets the Preview if there is one.
func Publish(known Control) Request {
	return func(c Control, r LastRun, _ time.Time) Control {
		if known.Preview != nil {
			c.Preview = known.Preview
		}
		return c.Merge(known.For(r))
	}
}

// after returns a time that is later than all the given times. The result is now, unless the local clock is behind.
func after(now time.Time, times ...time.Time) time.Time {
	if latest := Latest(times...); !now.After(latest) {
		return latest.Add(time.Millisecond)
	}
	return now
}

// requestLockTTL is the TTL of the lock that guards the Control.
const requestLockTTL = 10 * time.Second

// Send stores a request. since is the Job.Since that the caller knows, or the zero Time: Redis may not have that job yet.
func (request Request) Send(ctx context.Context, m *redlock.Manager, keys candidate.Keys, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, 2*requestLockTTL) // The timeout leaves time for the lock of a dead process to expire.
	defer cancel()
	apply := func() (_ Control, isChanged bool, _ error) {
		s, err := ReadState(ctx, m, keys)
		r := s.Shown()
		r.Since = Latest(r.Since, since)
		before := s.Requests().For(r)
		next := request(before, r, time.Now().Round(0))
		return next, err == nil && next != before, err
	}
	_, isChanged, err := apply()
	// A request that changes nothing takes no lock, because the release would wake all replicas.
	if isChanged {
		err = storeUnderLock(ctx, m, keys, apply)
	}
	if candidate.IsNoPermission(err) {
		return fmt.Errorf("the Redis user needs ~%s* +set +incr +del +publish: %w", keys.ControlLock, err)
	}
	return err
}

func storeUnderLock(ctx context.Context, m *redlock.Manager, keys candidate.Keys, apply func() (_ Control, isChanged bool, _ error)) error {
	// The clock is the floor of the tokens, so Forget can delete the counter. A node that keeps an old Control then cannot hide a new
	// Control.
	floor := func(context.Context) (uint64, error) { return uint64(time.Now().UnixMilli()), nil }
	lock := m.NewLock(keys.ControlLock,
		redlock.WithExpiry(requestLockTTL), redlock.WithQuorumFencing(keys.ControlFence), redlock.WithFenceFloor(floor))
	if err := lock.Lock(ctx); err != nil {
		return err
	}
	defer func() { _ = lock.Unlock(ctx) }() // A failed release is retried in the background.
	c, isChanged, err := apply()
	if !isChanged {
		return err
	}
	value, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return lock.Store(ctx, keys.Control, string(value), 0)
}
