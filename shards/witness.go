package shards

import (
	"context"
	"sync"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// A member follows only the elections of its own shards. This file lets it notice a loss of data in the other elections, as a follower of
// those elections would.

// recordTerms passes each leader's announced epoch to the electors of the shards that it leads.
func (s *session) recordTerms(v view) {
	for shard, leader := range v.leaders {
		// A member that announces no epoch may write no record of its term, so a missing record would prove no loss.
		if leader != nobody && v.members[leader].Epoch > 0 {
			s.candidates[shard].elector.NoteTerm(v.members[leader].Epoch)
		}
	}
}

// replaceLowTerms ends the terms that began after Redis had lost the counters, on members that had seen no earlier epoch. While all shards
// are led, the highest epoch of a group falls for no other reason.
func (s *session) replaceLowTerms(v view) {
	highest, isComplete := v.highestEpoch()
	if isComplete {
		s.warner.RecordEpoch(highest)
	}
	if !isComplete || highest >= s.highestEpoch {
		s.highestEpoch = max(s.highestEpoch, highest)
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.RetryPeriod) // The next announcement must not be late.
	defer cancel()
	var requests sync.WaitGroup
	for shard := range v.leaders {
		cfg := s.cfg.election(shard)
		keys := candidate.KeysOf(cfg.Namespace, cfg.Name)
		// After an error, the next refresh tries again.
		requests.Go(func() { _, _ = s.cfg.Manager.Supersede(ctx, keys.Lease, keys.Epoch, s.highestEpoch) })
	}
	requests.Wait()
	s.logger.Info("Asked the leaders to step down: Redis had lost the counters", "epoch", highest, "highest", s.highestEpoch)
}

// readLate reads the leases of the members that are late. If they have gone down with a server, the lock delay begins now, and not
// only when their entries have expired.
func (s *session) readLate(v view) {
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.RetryPeriod/4) // The next announcement must not be late.
	defer cancel()
	var reads sync.WaitGroup
	for shard, leader := range v.leaders {
		if c := s.candidates[shard]; leader != nobody && v.members[leader].late && !c.isRunning() {
			reads.Go(func() { _, _ = c.elector.ReadLeader(ctx) }) // After an error, the next refresh tries again.
		}
	}
	reads.Wait()
}
