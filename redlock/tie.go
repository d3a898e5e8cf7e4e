package redlock

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// A vote is tied if a majority of the nodes has answered, but only the silent rest could decide it.
// An attempt that waited for them would keep its keys meanwhile, and so tie the next vote too.
// So it ends at once, and is repeated for as long as it would have waited. A node that has
// recovered answers within that time, and then counts again.

// awaitsOnlySilentNodes reports whether a majority has answered, and the rest is known to be silent.
func (ph *phase) awaitsOnlySilentNodes(v *votes) bool {
	answered := 0
	for i, n := range v.Nodes {
		switch {
		case !n.Answered && !ph.m.peers[i].IsSilent(ph.timeout):
			return false
		case n.Answered && n.Err == nil:
			answered++
		}
	}
	return answered >= ph.m.Quorum()
}

// isTie reports whether err is that of a tied vote.
func isTie(err error) bool {
	q, ok := err.(*QuorumError)
	if !ok || len(q.NodeErrors) >= q.Required {
		return false
	}
	isSilence := func(err error) bool { return errors.As(err, new(transport.NoAnswer)) }
	return slices.ContainsFunc(slices.Collect(maps.Values(q.NodeErrors)), isSilence)
}

// repeatTies calls vote until it is not tied or timeout has passed, and returns its last error.
func (m *Manager) repeatTies(ctx context.Context, timeout time.Duration, vote func() error) error {
	began := time.Now()
	err := vote()
	// The first vote may have used all its time to learn that a node is silent.
	end := time.Now().Add(max(timeout-time.Since(began), timeout/4))
	for ties := backoff.Collisions(0); isTie(err) && time.Now().Before(end); err = vote() {
		_ = m.sleep(ctx, min(ties.Next(0, timeout/2), time.Until(end))) // The vote reports a stop.
	}
	return err
}
