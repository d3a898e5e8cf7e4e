package election

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// campaign is the way of a candidate to its next term:
//
//	unhealthy <--> read --free--> acquire --> won
//	                ^ |held          |refused
//	                | v              |
//	                wait <-----------+
//	                  |released
//	                  +--> race --> won, or read who was faster
//
// While the leader's rank is no worse than this candidate's, a campaign costs each node one read per TTL.
type campaign struct {
	*Elector
	ctx        context.Context
	watch      *redlock.Watch
	collisions backoff.Collisions // They count from the last time that somebody was seen to lead.

	won *candidate.Term
	err error // It says why the campaign has ended without a term.
}

// state is one step of a campaign. It returns the next one, or nil at the end.
type state func() state

// campaign waits for the lease and acquires it. It returns nil when ctx has ended, and redlock.ErrClosed when the Manager
// is closed.
func (e *Elector) campaign(ctx context.Context, w *redlock.Watch) (*term, error) {
	c := &campaign{Elector: e, ctx: ctx, watch: w}
	for next := state(c.read); next != nil; {
		next = next()
	}
	switch {
	case c.won != nil:
		e.recordVacancy() // After a release the candidate acquires without a read, so it has not recorded the vacancy yet.
		return newTerm(c.won), nil
	case ctx.Err() != nil:
		return nil, nil
	default:
		return nil, c.err
	}
}

// unhealthy observes the election until the health check passes.
func (c *campaign) unhealthy() state {
	if c.err = c.observeUntil(c.ctx, c.watch, c.candidate.Health.Recovered()); c.err != nil {
		return nil
	}
	return c.read
}

// read finds out whether somebody has the lease.
func (c *campaign) read() state {
	if !c.candidate.Health.Passing() {
		return c.unhealthy
	}
	return c.afterRead(c.candidate.Contend(c.ctx, c.cfg.LeaseDuration))
}

// afterRead decides what follows a read. It is apart from read, so that its copies of the Holder
// are not on the stack during the call to Redis. They would double the stack of each candidate.
func (c *campaign) afterRead(h candidate.Holder, err error) state {
	switch h, err = c.recordRead(h, err); {
	case err != nil:
		return c.wait(candidate.RetryAfter(c.cfg.RetryPeriod), err)
	case h.Held():
		c.collisions = 0
		// A lease with a longer TTL than ours may also end without a release.
		return c.wait(min(h.TTL, c.cfg.LeaseDuration, c.candidate.RankCheckPeriod(h)), nil)
	default:
		return c.acquire
	}
}

// acquire tries for a lease that was free.
func (c *campaign) acquire() state {
	took, err := c.attempt()
	if err == nil {
		return nil
	}
	return c.refused(took, err)
}

// race tries for a lease that was just released. It skips the read, which would let other candidates come first.
func (c *campaign) race() state {
	if !c.candidate.Health.Passing() {
		return c.unhealthy
	}
	switch took, err := c.attempt(); {
	case err == nil:
		return nil
	case candidate.IsTaken(err):
		c.recordResult(c.ctx, nil)
		return c.read
	default:
		return c.refused(took, err)
	}
}

// maxSplits is how often a candidate tries again soon after candidates have split the nodes. If that lasts, some nodes are out of order.
const maxSplits = 6

// refused decides when to try again after an attempt that has failed.
func (c *campaign) refused(took time.Duration, err error) state {
	period := c.cfg.RetryPeriod
	switch {
	case redlock.DelayOf(err) > 0:
		return c.wait(min(redlock.DelayOf(err), period), err)
	case candidate.IsTaken(err):
		return c.wait(c.collisions.Next(took, period), nil)
	case candidate.IsSplit(err) && c.collisions < maxSplits:
		// It sleeps instead of waiting, because the releases of the other candidates would wake all of them at once.
		return c.sleep(c.collisions.Next(took, period))
	case c.Err() != nil:
		c.recordResult(c.ctx, err)
		// It sleeps instead of waiting, because the release of this very attempt could end a wait.
		return c.sleep(candidate.RetryAfter(period))
	default:
		return c.wait(candidate.RetryAfter(period), err)
	}
}

// wait notes the result of the last step, and waits for d, or until the lease changes.
func (c *campaign) wait(d time.Duration, result error) state {
	c.recordResult(c.ctx, result)
	switch c.err = c.watch.Wait(c.ctx, d); {
	case c.err != nil:
		return nil
	case c.watch.Released():
		return c.race
	default:
		return c.read
	}
}

// sleep waits for d, whatever happens to the lease.
func (c *campaign) sleep(d time.Duration) state {
	backoff.Sleep(c.ctx, d)
	return c.read
}

// attempt tries once to acquire the lease, which the schedule of the Manager then renews. A nil error means that the campaign is won.
func (c *campaign) attempt() (took time.Duration, err error) {
	begin, every := time.Now(), max(c.cfg.RetryPeriod, time.Millisecond)
	t, err := c.candidate.Acquire(c.ctx, candidate.Attempt{
		LeaseDuration: c.cfg.LeaseDuration,
		RenewDeadline: max(c.cfg.RenewDeadline, every+1),
		RenewEvery:    every,
		FloorTimeout:  candidate.Timeout{After: c.cfg.RenewDeadline, Name: "RenewDeadline"},
	})
	switch {
	case err != nil:
	case c.ctx.Err() != nil || !t.Held(): // It is too late to begin a term.
		err = errors.Join(c.ctx.Err(), t.Lock.Err())
		_ = t.Release(c.ctx)
	default:
		c.won = t
	}
	return time.Since(begin), err
}

// recordResult logs when attempts begin to fail, and when they succeed again. An attempt that ended with ctx is neither.
func (e *Elector) recordResult(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	delayed := redlock.DelayOf(err) > 0
	switch wasDelayed := e.Delayed(); {
	case delayed && !wasDelayed:
		e.logger.Info("Waiting until the last leader must have stopped", "reason", err.Error())
	case err == nil && e.Err() != nil:
		e.logger.Info("Election continues")
	case err != nil && !delayed && (e.Err() == nil || wasDelayed):
		e.logger.Error(err, "Election is interrupted; retrying every RetryPeriod")
	case err != nil:
		e.logger.V(1).Info("Election is still interrupted", "reason", err.Error())
	}
	e.candidate.Warner.RecordAttempt(err)
	e.failure.Store(&err)
}
