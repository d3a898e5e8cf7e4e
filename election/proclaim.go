package election

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Proclaim replaces the value that this candidate advertises while it leads. Term and epoch stay the same. The next term begins with
// Config.Advertise again. Followers and Watch see the value within milliseconds or, without Pub/Sub, when the TTL that they last read
// expires. Each change costs one read per candidate.
//
// It returns nil when Redis has stored the value. While Redis is unavailable, it retries every RetryPeriod until ctx ends; then the value
// may or may not be stored. It returns ErrNotLeading when this candidate does not lead, and ErrLost when the lease is lost. Concurrent
// calls run one at a time.
func (e *Elector) Proclaim(ctx context.Context, value string) error {
	if err := candidate.CheckAdvertised("value to proclaim", value); err != nil {
		return fmt.Errorf("election %s: %w", e.lease, err)
	}
	t := e.currentTerm()
	if t == nil {
		return fmt.Errorf("election %s: %w", e.lease, ErrNotLeading)
	}
	select {
	case t.proclaiming <- struct{}{}:
		defer func() { <-t.proclaiming }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for last := error(nil); ; {
		err := t.Proclaim(ctx, value)
		switch {
		case err == nil:
			e.notifier.advertise(t, value)
			return nil
		case ctx.Err() != nil:
			return e.interrupted(ctx, last)
		// This case comes before ErrNotHeld, because the elector releases a lost lease and err then hides the loss.
		case errors.Is(t.Lock.Err(), redlock.ErrLockLost):
			return fmt.Errorf("election %s: %w: %w", e.lease, ErrLost, t.Lock.Err())
		case errors.Is(err, redlock.ErrNotHeld):
			return fmt.Errorf("election %s: %w", e.lease, ErrNotLeading)
		case !errors.Is(err, redlock.ErrInconclusive):
			return fmt.Errorf("election %s: %w", e.lease, err)
		}
		last = err
		select {
		case <-time.After(candidate.RetryAfter(e.cfg.RetryPeriod)):
		case <-t.Lock.Lost():
		case <-ctx.Done():
		}
	}
}
