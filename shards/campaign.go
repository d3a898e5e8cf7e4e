package shards

import (
	"cmp"
	"slices"
	"time"
)

// campaign joins the elections of the shards that this member should lead, and leaves the others.
func (s *session) campaign() {
	handovers := 0
	for _, c := range s.candidates {
		if err := c.reap(); err != nil && s.err == nil {
			s.err = err
			s.leave(err)
			return
		}
		// Slow handovers do not count, because they must not delay all others.
		if c.isMoving() && c.isLeading() && time.Since(c.left) < s.cfg.RetryPeriod {
			handovers++
		}
	}
	s.forgetRefusals()
	s.excuseDelays()
	passing := s.health.Passing()
	for shard, c := range s.candidates {
		switch {
		case s.mayLead(shard):
			if !c.isRunning() && passing {
				c.begin(s.ctx)
			} else if c.isRunning() {
				c.restartWaitIfHeld()
				if s.cannotAcquire(shard, c) {
					s.refusals.record(shard)
				}
			}
		case !c.isRunning() || c.isMoving():
		case s.cause != nil || s.unfit != nil:
			c.end(cmp.Or(s.cause, s.unfit))
		case !c.isLeading() || !s.admitted:
			c.end(ErrReassigned)
		case s.view.wanted[shard] && handovers < maxMoving:
			c.end(ErrReassigned)
			handovers++
			s.metrics.moves.Inc()
		}
	}
}

// mayLead reports whether this member may lead the shard: it is assigned to this member, or nobody has led it for two RetryPeriods
// and it has not failed here. The assigned member may have died and still be listed.
func (s *session) mayLead(shard int) bool {
	if s.cause != nil || s.unfit != nil || !s.admitted || s.isEarly() {
		return false
	}
	return s.view.isAssigned(shard) || s.isOpen(shard) && !s.failures.has(shard)
}

// isOpen reports whether nobody is known to have led the shard for two RetryPeriods.
func (s *session) isOpen(shard int) bool {
	since := s.unled[shard]
	return !since.IsZero() && time.Since(since) > 2*s.cfg.RetryPeriod
}

// cannotAcquire reports whether this member has had enough time to acquire the lease of a free shard that is assigned to it. It may
// reach the list of members, but not the leases: because of its rights, or of a failed primary of a Cluster.
func (s *session) cannotAcquire(shard int, c *shardElection) bool {
	return !c.isLeading() && !c.isBusy() && !c.isMoving() &&
		s.isOpen(shard) && s.view.isAssigned(shard) && time.Since(c.begun) > 2*s.cfg.RetryPeriod
}

// excuseDelays keeps shards from counting as abandoned during a lock delay: no other member could lead them either.
func (s *session) excuseDelays() {
	if !slices.ContainsFunc(s.candidates, func(c *shardElection) bool { return c.elector.Delayed() }) {
		return
	}
	for shard, since := range s.unled {
		if !since.IsZero() {
			s.unled[shard] = time.Now()
		}
	}
}

// forgetRefusals forgets that leases could not be acquired once this member has one of them: they were only late.
func (s *session) forgetRefusals() {
	acquired := func(c *shardElection) bool { return c.isLeading() && s.refusals.has(c.shard) }
	if !slices.ContainsFunc(s.candidates, acquired) {
		return
	}
	s.refusals = newFailures(s.cfg.LeaseDuration)
	for _, c := range s.candidates {
		c.begun = time.Now() // The other elections get the same time to acquire their leases.
	}
}

// isRunning reports whether this member takes part in any election.
func (s *session) isRunning() bool {
	for _, c := range s.candidates {
		if c.isRunning() {
			return true
		}
	}
	return false
}
