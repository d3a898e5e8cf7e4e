package kubelock

import (
	"context"
	"errors"
	"fmt"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// store is where a Lock elects: redisStore, orLeaseStore or andLeaseStore. It has what a follower does. What a leader does is in the
// candidate.Lease of the term that acquire returns.
type store interface {
	// observe reads who leads. The observation has no holder if this candidate should try to acquire the lease.
	observe(ctx context.Context) (*observation, error)

	// awaitChange returns when it is time to read again after o, which shows another holder.
	awaitChange(ctx context.Context, w *redlock.Watch, o *observation) error

	// acquire makes one attempt to begin a term.
	acquire(ctx context.Context, attempt candidate.Attempt) (*term, error)

	// endCrashedTerm makes one attempt to end a term of an earlier instance of this container. It does not join the election.
	endCrashedTerm(ctx context.Context)

	// probe is Lock.Probe.
	probe(ctx context.Context) error
}

// newStore returns the store that the Config of l asks for. An error begins with the name of a field.
func newStore(l *Lock) (store, error) {
	switch cfg := l.cfg; {
	case cfg.OrLease != nil && cfg.AndLease != nil:
		return nil, errors.New("OrLease and AndLease are both set: choose one")
	case cfg.OrLease != nil:
		return newOrLeaseStore(l)
	case cfg.AndLease != nil:
		return newAndLeaseStore(l)
	default:
		return redisStore{l}, nil
	}
}

func (l *Lock) Probe(ctx context.Context) error {
	if err := l.store.probe(ctx); err != nil {
		return fmt.Errorf("resourcelock: probing %s: %w", l.Describe(), err)
	}
	return nil
}

func (l *Lock) probeRedis(ctx context.Context) error {
	return l.cfg.Manager.Probe(ctx, l.candidate.Keys.Lease, l.candidate.Keys.Epoch)
}
