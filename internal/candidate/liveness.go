package candidate

import (
	"fmt"
	"time"
)

// Stopping returns for how long the work has been told to stop without returning, or 0.
func (c *Candidate) Stopping() time.Duration {
	t := c.latest.Load()
	if t == nil {
		return 0
	}
	sinceTold, _ := t.work.lingering()
	return sinceTold
}

// Check is the liveness check. It fails if the work has not returned within the StopTimeout, or a LeaseDuration after its term.
func (c *Candidate) Check() error {
	t := c.latest.Load()
	if t == nil {
		return nil
	}
	switch sinceTold, sinceEnd := t.work.lingering(); {
	case c.cfg.StopTimeout > 0 && sinceTold > c.cfg.StopTimeout:
		return fmt.Errorf("election %s: the work was told to stop %v ago, and StopTimeout is %v",
			c.Election, sinceTold.Round(time.Millisecond), c.cfg.StopTimeout)
	case sinceEnd > t.leaseDuration:
		return fmt.Errorf("election %s: leadership ended %v ago, and OnStartedLeading has not returned",
			c.Election, sinceEnd.Round(time.Millisecond))
	default:
		return nil
	}
}
