package kubelock

import (
	"cmp"
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// longPollSince returns the last result of Get if this call should wait until that result changes, and otherwise nil. A call waits
// only if it comes from the elector of a follower, and that elector already knows the leader.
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
		return l.observeAndLog(ctx)
	}
	w := l.cfg.Manager.Watch(l.candidate.Keys.Lease)
	defer w.Close()
	for {
		o, err := l.observeAndLog(ctx) // The read follows Watch, so that no release is missed.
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

func (l *Lock) observeAndLog(ctx context.Context) (*observation, error) {
	o, err := l.store.observe(ctx)
	l.logLeader(o)
	return o, err
}

// leaseDuration returns the best known LeaseDuration. client-go tells its own only when it first tries to acquire the lease.
func (l *Lock) leaseDuration() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cmp.Or(l.cfg.LeaseDuration, l.electorTTL, candidate.DefaultLeaseDuration)
}

// waitAtMost calls f, and returns after limit even if f still runs.
func waitAtMost(limit time.Duration, f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
	case <-time.After(limit):
	}
}
