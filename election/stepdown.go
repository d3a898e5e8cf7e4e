package election

import (
	"context"
	"errors"
	"fmt"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// ErrNotLeading means that StepDown or Proclaim was called on a candidate that does not lead.
var ErrNotLeading = errors.New("not leading")

// ErrNoLeader means that RequestStepDown was called while there was no leader.
var ErrNoLeader = errors.New("nobody leads")

// StepDown ends the current term gracefully. The work's context is cancelled with ErrSteppedDown, and the lease is released when the work
// has returned, even without ReleaseOnCancel. Then this candidate waits for one RetryPeriod, so that another one gets the lease, before it
// competes again.
//
// It returns nil when the lease is released; ErrNotLeading when this candidate does not lead; ErrLost when the lease was lost before the
// work had returned, or when the release was not confirmed. If ctx ends first it returns ctx's error, and the term still ends. Inside
// OnStartedLeading, pass the context that you were given. With any other, StepDown can deadlock, because it waits for the work.
func (e *Elector) StepDown(ctx context.Context) error {
	t := e.currentTerm()
	if t == nil {
		return fmt.Errorf("election %s: %w", e.lease, ErrNotLeading)
	}
	t.Stop(ErrSteppedDown)
	select {
	case <-t.done:
		return t.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// RequestStepDown asks the current leader of an election to step down. It works from any process that can reach m's Redis. An Elector
// responds as it does to StepDown; a resourcelock candidate cancels its contexts. The leader receives the request with its next renewal,
// within its RetryPeriod.
//
// It returns nil when the request is stored, without waiting for the leader; use Watch to wait for the next one. It returns ErrNoLeader
// when there is no leader; redlock.ErrBareLease when the lease holder cannot be asked; and redlock.ErrInconclusive when too few nodes
// responded: then the leader may or may not receive the request. It is safe to retry.
func RequestStepDown(ctx context.Context, m *redlock.Manager, namespace, name string) error {
	return RequestHandover(ctx, m, namespace, name, "")
}

// RequestHandover is like RequestStepDown, but names a successor: a candidate's identity, or the part before a "_", such as its hostname.
// If the successor does not acquire the lease within 0.3 LeaseDurations of its release or expiry (4.5s by default), any candidate may
// lead. Use Watch to see which one does. All candidates need the Redis permissions for the lock delay.
func RequestHandover(ctx context.Context, m *redlock.Manager, namespace, name, successor string) error {
	if m == nil {
		return errors.New("election: RequestStepDown needs a Manager, and it is nil")
	}
	keys, err := candidate.NewKeys(namespace, name)
	if err != nil {
		return fmt.Errorf("election: %w", err)
	}
	err = m.RequestHandover(ctx, keys.Lease, successor)
	if errors.Is(err, redlock.ErrNotHeld) {
		err = ErrNoLeader
	}
	if err != nil {
		return fmt.Errorf("election %s/%s: %w", namespace, name, err)
	}
	return nil
}
