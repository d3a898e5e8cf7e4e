package candidate

import (
	"cmp"
	"fmt"
	"log/slog"
	"time"
)

// Stopping returns for how long the work has been told to stop without returning, or 0.
func (c *Candidate) Stopping() time.Duration {
	t := c.latest.Load()
	if t == nil {
		return 0
	}
	_, sinceTold, _ := t.work.lingering()
	return sinceTold
}

// Check is the liveness check. It fails if the work has not returned within the StopTimeout, or a LeaseDuration after a loss.
func (c *Candidate) Check() error {
	t := c.latest.Load()
	if t == nil {
		return nil
	}
	switch callback, sinceTold, sinceEnd := t.work.lingering(); {
	case c.cfg.StopTimeout > 0 && sinceTold > c.cfg.StopTimeout:
		return fmt.Errorf("election %s: the work was told to stop %v ago, and StopTimeout is %v: %s has not returned",
			c.Election, sinceTold.Round(time.Millisecond), c.cfg.StopTimeout, callback)
	case sinceEnd > t.leaseDuration && !t.Held():
		return fmt.Errorf("election %s: leadership ended %v ago, and %s has not returned",
			c.Election, sinceEnd.Round(time.Millisecond), callback)
	default:
		return nil
	}
}

// SetRemedy says what the log advises if the work does not stop. The last call counts.
func (t *Term) SetRemedy(remedy string) { t.work.setRemedy(remedy) }

// CallOnStoppedLeading calls the callback of a driver that waits for it before the release. Until the callback returns, it counts as work
// that has not stopped.
func (t *Term) CallOnStoppedLeading(callback func()) {
	t.work.setInCallback(true)
	defer t.work.setInCallback(false)
	overdue := time.AfterFunc(t.timeToStop(), func() {
		t.logOverdue("The work has not stopped, because OnStoppedLeading has not returned; the lease is not released until it has: " +
			"let OnStoppedLeading return at once, without waiting for Run or StepDown")
	})
	defer overdue.Stop()
	callback()
}

// timeToStop returns after how long the log reports work that has not stopped.
func (t *Term) timeToStop() time.Duration {
	return cmp.Or(t.candidate.cfg.StopTimeout, t.leaseDuration)
}

func (t *Term) logOverdueWork() {
	message := "The work has not stopped; nobody else can lead until it has, or this process ends"
	if remedy := t.work.currentRemedy(); remedy != "" {
		message += ": " + remedy
	}
	t.logOverdue(message)
}

func (t *Term) logOverdue(message string) {
	t.candidate.Logger.Error(t.Cause(), message, "epoch", t.Epoch)
	t.candidate.Warner.Warn(message, slog.Uint64("epoch", t.Epoch))
}
