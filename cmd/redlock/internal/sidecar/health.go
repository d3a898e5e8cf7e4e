package sidecar

import (
	"context"
	"errors"
	"time"
)

const failureThreshold = 3

// checkHealth fails while the program does not read the events, if it has read them before or RequireReader is set. A leader reaches
// the failureThreshold when the program has stayed away for the RenewDeadline.
func (s *Sidecar) checkHealth(ctx context.Context) error {
	e := s.cfg.Election
	grace := time.Duration(0)
	if s.elector.IsLeader() {
		grace = e.RenewDeadline - (failureThreshold-1)*e.RetryPeriod
	}
	if read, left := s.board.lastRead(); !read && (s.cfg.RequireReader || !left.IsZero()) && time.Since(left) >= grace {
		return errors.New("no program in this Pod reads /events")
	}
	if e.HealthCheck == nil {
		return nil
	}
	return e.HealthCheck(ctx)
}
