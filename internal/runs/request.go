package runs

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Request returns the Control that follows when it is made at a time, of the job whose last run is r.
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

// after returns now, unless this clock is behind one of these times.
func after(now time.Time, times ...time.Time) time.Time {
	if latest := Latest(times...); !now.After(latest) {
		return latest.Add(time.Millisecond)
	}
	return now
}

// requestTime is the TTL of the lock of a request.
const requestTime = 10 * time.Second

// Send stores a request. since is the Job.Since that the caller knows, or the zero Time: Redis may not have that job yet.
func (request Request) Send(ctx context.Context, m *redlock.Manager, keys candidate.Keys, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTime) // the lock of a dead process has to expire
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
	if isChanged { // otherwise the release would wake all replicas in vain
		err = storeUnderLock(ctx, m, keys, apply)
	}
	if candidate.IsForbidden(err) {
		return fmt.Errorf("the Redis user needs ~%s* +set +incr +del +publish: %w", keys.ControlLock, err)
	}
	return err
}

func storeUnderLock(ctx context.Context, m *redlock.Manager, keys candidate.Keys, apply func() (_ Control, isChanged bool, _ error)) error {
	// With the time as a floor, the counter can be deleted: a node that still has an old value does not hide the new ones.
	floor := func(context.Context) (uint64, error) { return uint64(time.Now().UnixMilli()), nil }
	lock := m.NewLock(keys.ControlLock,
		redlock.WithExpiry(requestTime), redlock.WithQuorumFencing(keys.ControlFence), redlock.WithFenceFloor(floor))
	if err := lock.Lock(ctx); err != nil {
		return err
	}
	defer func() { _ = lock.Unlock(ctx) }() // a release that fails is repeated in the background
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
