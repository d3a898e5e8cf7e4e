package candidate

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/ndyakov/go-redlock/redlock"
)

// Rank orders candidates: those that can work come first, and then the higher priority.
type Rank struct {
	Priority int  `json:"priority,omitempty"`
	Unable   bool `json:"unable,omitempty"` // Config.CanWork fails.

	// Pinned says that the leader was named as a successor. It then counts as having the highest priority.
	Pinned bool `json:"pinned,omitempty"`
}

// score returns r as a number that is small enough for the floating-point numbers of Lua.
func (r Rank) score() int64 {
	score := int64(r.Priority)
	if r.Pinned {
		score = math.MaxInt32
	}
	if r.Unable {
		score -= 1 << 33
	}
	return score
}

// Rank returns the current rank of this candidate.
func (c *Candidate) Rank() Rank {
	return Rank{Priority: c.cfg.Priority, Unable: !c.ability.Healthy()}
}

// StartChecks runs HealthCheck and CanWork until ctx ends or stop is called.
func (c *Candidate) StartChecks(ctx context.Context) (stop func()) {
	stopHealth, stopAbility := c.Health.Start(ctx), c.ability.Start(ctx)
	return func() {
		stopHealth()
		stopAbility()
	}
}

// FailingChecks returns the errors of HealthCheck and CanWork, if they have reached their threshold.
func (c *Candidate) FailingChecks() error {
	return errors.Join(context.Cause(c.Health.Unhealthy()), context.Cause(c.ability.Unhealthy()))
}

// LastCanWork returns the latest result of CanWork.
func (c *Candidate) LastCanWork() error { return c.ability.LastResult() }

// yieldTime returns for how long a free lease is left to this number of better ranks. If the best candidate has died, the second
// best stops waiting before the others.
func yieldTime(better int, period time.Duration) time.Duration {
	return period + time.Duration(better-1)*period/2
}

// YieldTime returns for how long to leave a free Kubernetes Lease to the better candidates that s shows.
func (c *Candidate) YieldTime(s Observation) time.Duration {
	if s.Better == 0 {
		return 0
	}
	return yieldTime(s.Better, c.cfg.RetryPeriod)
}

// RankCheckPeriod returns after how long a follower of h should read the lease again to compare ranks. It needs such periodic reads
// only if it ranks above the leader, or if one of the two cannot work.
func (c *Candidate) RankCheckPeriod(h Holder) time.Duration {
	if own := c.Rank(); own.Unable || h.Unable || own.score() > h.Rank.score() {
		return c.cfg.RetryPeriod
	}
	return redlock.MaxExpiry
}
