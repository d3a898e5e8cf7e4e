package shards

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/health"
)

// startHealthCheck starts Config.HealthCheck, and waits for its first result.
func (s *session) startHealthCheck(ctx context.Context) (stop func()) {
	s.health = health.New(health.Config{Check: s.cfg.HealthCheck, Period: s.cfg.RetryPeriod, Threshold: s.cfg.FailureThreshold, Logger: s.logger})
	stop = s.health.Start(ctx)
	select {
	case <-s.health.Recovered().Done():
	case <-ctx.Done():
	case <-time.After(s.cfg.RetryPeriod):
		s.unfit = election.ErrUnhealthy
	}
	return stop
}

// checkHealth acts on the results of the health check, and logs Work that does not stop.
func (s *session) checkHealth() {
	if why := context.Cause(s.health.Unhealthy()); why != nil {
		s.unfit = fmt.Errorf("%w: %w", election.ErrUnhealthy, why)
		s.campaign()
	} else if s.health.Passing() {
		s.unfit = nil
	}
	shard, d := s.slowestToStop()
	stuck := d > cmp.Or(s.cfg.StopTimeout, s.cfg.LeaseDuration)
	if stuck && !s.stuck {
		const message = "Work has not stopped; its shard cannot move until it has, or this process ends: " +
			"let Work return when its context ends, without waiting for OnRevoked, and let OnRevoked return at once"
		s.logger.Error(nil, message, "shard", shard)
		s.warner.Warn(message, slog.Int("shard", shard))
	}
	s.stuck = stuck
}

// slowestToStop returns the shard whose Work has been told to stop for the longest time.
func (m *Member) slowestToStop() (shard int, longest time.Duration) {
	for _, c := range m.candidates {
		if d := c.elector.Stopping(); d > longest {
			shard, longest = c.shard, d
		}
	}
	return shard, longest
}
