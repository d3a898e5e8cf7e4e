package candidate

import (
	"context"
	"fmt"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// ExplainStepDown adds to a bare ErrSteppedDown why a follower has asked for the lease, if a rank
// shows that. The request has no reason, so it may read Redis, for half a RetryPeriod at most.
func (t *Term) ExplainStepDown(cause error) error {
	if cause != ErrSteppedDown || t.Cause() != nil {
		return cause
	}
	// The check's error is not wrapped, because a cancellation in it would look like a shutdown.
	if failure := context.Cause(t.candidate.ability.Unhealthy()); failure != nil {
		return fmt.Errorf("%w: it cannot work: %v", cause, failure)
	}
	if t.isOutranked() {
		return fmt.Errorf("%w: it was outranked: a candidate with a higher priority has joined", cause)
	}
	return cause
}

func (t *Term) isOutranked() bool {
	c := t.candidate
	// The timeout is generous, because a read that is abandoned keeps the connection from the release.
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.RetryPeriod/2)
	defer cancel()
	request := wire.Request{
		Rank: t.rank().score(), HasRank: true, HasYielded: true,
		IsSecondary: c.LeaseName != "", LeaseName: c.LeaseName,
	}
	_, _, result, err := leases.Read(ctx, c.witness, t.leaseDuration, request)
	return err == nil && result.Better > 0 && !result.ReservedForOther
}
