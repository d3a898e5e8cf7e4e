package shards

import (
	"context"
	"sync"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// A member follows only the elections of its own shards. This file lets it notice a loss of data in the others, as their follower
// would.

// recordTerms tells the candidates of the terms that the members have announced.
func (s *session) recordTerms(v view) {
	for shard, leader := range v.leaders {
		if leader != nobody && v.members[leader].Epoch > 0 { // a member of an earlier format names none, and may write no record
			s.candidates[shard].elector.NoteTerm(v.members[leader].Epoch)
		}
	}
}

// replaceLowTerms ends the terms that members without a past have begun after Redis had lost the counters. The highest epoch of a
// group never falls otherwise, while all its shards are led.
func (s *session) replaceLowTerms(v view) {
	highest, isComplete := v.highestEpoch()
	if isComplete {
		s.warner.RecordEpoch(highest)
	}
	if !isComplete || highest >= s.highestEpoch {
		s.highestEpoch = max(s.highestEpoch, highest)
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.RetryPeriod) // the next announcement must not be late
	defer cancel()
	var requests sync.WaitGroup
	for shard := range v.leaders {
		cfg := s.cfg.election(shard)
		keys := candidate.KeysOf(cfg.Namespace, cfg.Name)
		requests.Go(func() { _, _ = s.cfg.Manager.Supersede(ctx, keys.Lease, keys.Epoch, s.highestEpoch) }) // the next refresh tries again
	}
	requests.Wait()
	s.logger.Info("Asked the leaders to step down: Redis had lost the counters", "epoch", highest, "highest", s.highestEpoch)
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
