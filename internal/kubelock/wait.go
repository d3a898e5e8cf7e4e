package kubelock

import (
	"cmp"
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// longPollSince returns what Get has reported last if Get should wait until that changes, and nil if Get should answer at once.
// It is nil for a candidate that holds the lease, or has lost it and has not stopped leading yet; for another caller than the
// last one, which does not know the leader yet; and for a caller that cannot be the elector.
func (l *Lock) longPollSince(ctx context.Context) *observation {
	l.mu.Lock()
	defer l.mu.Unlock()
	mayBeElector := !l.hasCampaign && ctx.Done() != nil
	if l.cfg.FastHandover && mayBeElector && l.term == nil && l.reported.heldByOther() && l.reportedTo == ctx.Done() {
		return l.reported
	}
	return nil
}

// next waits until the known term has ended, and returns what it observes then: another holder, or none. If ctx ends first, it returns
// the known term. If known is nil, it does not wait.
func (l *Lock) next(ctx context.Context, known *observation) (*observation, error) {
	if err := ctx.Err(); err != nil {
		return nil, l.wrap("reading", err)
	}
	if known == nil {
		return l.store.observe(ctx)
	}
	w := l.cfg.Manager.Watch(l.candidate.Keys.Lease)
	defer w.Close()
	for {
		o, err := l.store.observe(ctx) // after Watch, so that no release is missed
		switch {
		case ctx.Err() != nil:
			return known, nil
		case err != nil:
			return nil, err
		case !o.sameTerm(known):
			return o, nil
		}
		known = o
		if err := l.store.awaitChange(ctx, w, o); err != nil && ctx.Err() == nil {
			return nil, l.wrap("waiting for", err)
		}
	}
}

// longestWait returns the time after which a follower reads the lease again at the latest: a key with a long TTL, or with none,
// may be deleted without a release. client-go tells its LeaseDuration only when it tries to acquire.
func (l *Lock) longestWait() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cmp.Or(l.cfg.LeaseDuration, l.electorTTL, candidate.DefaultLeaseDuration)
}
