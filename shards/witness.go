package shards

import (
	"context"
	"sync"
)

// A member follows only the elections of its own shards. This file lets it notice a loss of data in the others, as their follower
// would.

// noteTerms tells the candidates of the terms that the members have announced.
func (s *session) noteTerms(v view) {
	for shard, leader := range v.leaders {
		if leader != nobody && v.members[leader].Epoch > 0 { // a member of an earlier format names none, and may write no record
			s.candidates[shard].elector.NoteTerm(v.members[leader].Epoch)
		}
	}
}

// readLate reads the leases of the members that are late. If they have gone down with a server, the lock delay begins now, and not
// only when their entries have expired.
func (s *session) readLate(v view) {
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.RetryPeriod/4) // the next announcement must not be late
	defer cancel()
	var reads sync.WaitGroup
	for shard, leader := range v.leaders {
		if c := s.candidates[shard]; leader != nobody && v.members[leader].late && !c.isRunning() {
			reads.Go(func() { _, _ = c.elector.ReadLeader(ctx) }) // the next refresh tries again
		}
	}
	reads.Wait()
}
