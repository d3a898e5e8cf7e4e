package candidate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// Stop tells the work that has begun to stop. The first cause counts.
func (t *Term) Stop(cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if errors.Is(cause, ErrSteppedDown) && !errors.Is(cause, ErrStopping) { // ErrStopping may wrap the cause of an outer election.
		t.steppedDown = true
	}
	t.cancelWork(cause)
	if t.toldAt.IsZero() && t.endedAt.IsZero() {
		t.toldAt, t.wasUnable = time.Now(), t.candidate.ability.Unhealthy().Err() != nil
		t.overdue = time.AfterFunc(cmp.Or(t.candidate.cfg.StopTimeout, t.leaseDuration), t.logOverdue)
	}
}

func (t *Term) logOverdue() {
	t.candidate.Logger.Error(t.Cause(), "The work has not stopped; nobody else can lead until it has, or this process ends", "epoch", t.Epoch)
}

// Cause returns why the work was told to stop, or nil.
func (t *Term) Cause() error {
	if t.work == nil {
		return nil
	}
	return context.Cause(t.work)
}

// IsWorking reports whether the term lasts, and its work has not been told to stop. A Term with only an epoch reports false.
func (t *Term) IsWorking() bool { return t.Lease != nil && t.Leading() && t.Cause() == nil }

// MarkReturned records that the work has returned.
func (t *Term) MarkReturned() { t.markReturned() }

// Returned returns a context that ends when the work has returned.
func (t *Term) Returned() context.Context { return t.returned }

// Stopping returns for how long the work has been told to stop without returning, or 0.
func (c *Candidate) Stopping() time.Duration {
	sinceTold, _ := c.latest.Load().lingering()
	return sinceTold
}

// Check is the liveness check. It fails if the work has not returned within the StopTimeout, or a LeaseDuration after its term.
func (c *Candidate) Check() error {
	t := c.latest.Load()
	switch sinceTold, sinceEnd := t.lingering(); {
	case c.cfg.StopTimeout > 0 && sinceTold > c.cfg.StopTimeout:
		return fmt.Errorf("election %s: the work was told to stop %v ago, and StopTimeout is %v",
			c.Election, sinceTold.Round(time.Millisecond), c.cfg.StopTimeout)
	case sinceEnd > 0 && sinceEnd > t.leaseDuration:
		return fmt.Errorf("election %s: leadership ended %v ago, and OnStartedLeading has not returned",
			c.Election, sinceEnd.Round(time.Millisecond))
	default:
		return nil
	}
}

// lingering returns for how long the work has been running since Stop and since End, or zeros. t may be nil.
func (t *Term) lingering() (sinceTold, sinceEnd time.Duration) {
	if t == nil || t.returned.Err() != nil {
		return 0, 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return since(t.toldAt), since(t.endedAt)
}

func since(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Since(t)
}
