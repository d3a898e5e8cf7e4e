package candidate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/redlock"
)

// Term is one period of leadership, from the acquisition of the lease to its loss or release. It is safe for concurrent use.
// The Term of a context may have only an Epoch: see WithEpoch.
type Term struct {
	Epoch    uint64
	Election string // Election has the form namespace/name.
	Lease    Lease
	Lock     *redlock.Lock // Lock is nil if a Kubernetes Lease has decided the term.

	// ReleasedEpoch is the epoch of the term before, if the Kubernetes Lease shows that it was released.
	ReleasedEpoch uint64

	candidate     *Candidate
	leaseDuration time.Duration
	began         time.Time

	metadata publisher
	work     work
	outcome  outcome
}

// Held reports whether the lease is valid now. t may be nil.
func (t *Term) Held() bool { return t != nil && t.Lease.Held() }

// Leading reports whether the lease is held, and End has not been called. t may be nil.
func (t *Term) Leading() bool { return t.Held() && !t.work.hasTermEnded() }

// Holder returns t as others read it when it begins, but with its current rank.
func (t *Term) Holder() Holder {
	h := newHolder(t.metadata.first, t.Epoch, t.leaseDuration)
	h.Rank = t.rank()
	return h
}

// LeaseDuration returns the TTL of the lease.
func (t *Term) LeaseDuration() time.Duration { return t.leaseDuration }

// Begin records that the work begins, and returns its context. The context has t and the values of parent, and only Stop ends it.
func (t *Term) Begin(parent context.Context) context.Context {
	t.work.begin(With(context.WithoutCancel(parent), t), t.candidate.Health.Unhealthy())
	t.startPublishingRank()
	t.candidate.latest.Store(t)
	return t.work.ctx
}

// OnLoss calls f in another goroutine when the lease is lost, or has been, unless stop is called first.
func (t *Term) OnLoss(f func()) (stop func()) {
	lease, cancel := t.Lease.Context(context.Background())
	stopWaiting := context.AfterFunc(lease, func() {
		if errors.Is(context.Cause(lease), redlock.ErrLockLost) {
			f()
		}
	})
	return func() {
		stopWaiting()
		cancel()
	}
}

// StopCause returns why the work that has begun must stop now, or nil.
func (t *Term) StopCause() error {
	switch {
	case !t.Held():
		return ErrLost
	case t.work.unhealthy.Err() != nil:
		return fmt.Errorf("%w: %w", ErrUnhealthy, context.Cause(t.work.unhealthy))
	case t.SteppedDown():
		return ErrSteppedDown
	default:
		return nil
	}
}

// AwaitStopCause waits until there is a StopCause. When ctx ends first, it returns ErrStopping.
func (t *Term) AwaitStopCause(ctx context.Context) error {
	select {
	case <-t.Lease.Lost():
	case <-t.work.unhealthy.Done():
	case <-t.Lease.ReleaseRequested():
	case <-t.work.ctx.Done(): // Somebody has called Stop.
		return t.Cause()
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrStopping, context.Cause(ctx))
	}
	return t.StopCause()
}

// Explain returns the text of a cause for the log, with the failure of CanWork at a step-down.
// The cause itself stays bare, because programs compare it with ==.
func (t *Term) Explain(cause error) string {
	failure := context.Cause(t.candidate.ability.Unhealthy())
	if cause == ErrSteppedDown && failure != nil {
		return fmt.Sprintf("%v: it cannot work: %v", cause, failure)
	}
	return cause.Error()
}

// SteppedDown reports whether this leader gives way to others, by itself or because it was asked to.
func (t *Term) SteppedDown() bool {
	select {
	case <-t.Lease.ReleaseRequested():
		return true
	default:
		return t.work.stopState().isStepDown
	}
}

// Stop tells the work that has begun to stop. The first cause counts.
func (t *Term) Stop(cause error) {
	isUnable := t.candidate.ability.Unhealthy().Err() != nil
	t.work.stop(cause, isUnable, t.timeToStop(), t.logOverdueWork)
}

// Cause returns why the work was told to stop, or nil.
func (t *Term) Cause() error { return t.work.cause() }

// IsWorking reports whether the term lasts, and its work has not been told to stop. A Term with only an epoch reports false.
func (t *Term) IsWorking() bool { return t.Lease != nil && t.Leading() && t.Cause() == nil }

// MarkReturned records that the work has returned.
func (t *Term) MarkReturned() { t.work.markReturned() }

// Returned returns a context that ends when the work has returned.
func (t *Term) Returned() context.Context { return t.work.returned }

// End records that this candidate no longer leads. It reports whether the lease was lost.
func (t *Term) End() (lost bool) {
	t.metadata.stopPublishingRank()
	t.work.endTerm()
	err := t.Lease.Err()
	lost = errors.Is(err, redlock.ErrLockLost)
	switch metrics := t.candidate.Metrics; {
	case metrics == nil:
	case lost:
		metrics.CountLoss(reasonForLoss(err))
	case t.outcome.lastRenewal() != nil: // The driver has given up before the lease expired.
		metrics.CountLoss(redlock.LossUnreachable)
	}
	return lost
}

// LeaveToExpire ends the renewals of a lease that is not released.
func (t *Term) LeaveToExpire() { t.Lease.StopRenewing() }
