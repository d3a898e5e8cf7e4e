package candidate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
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

	candidate *Candidate

	// metadata is what the acquisition has stored. The channel published holds the current metadata, and publish takes it out as a lock.
	metadata      Metadata
	published     chan Metadata
	pinned        bool
	leaseDuration time.Duration
	began         time.Time

	// Begin sets these fields.
	work           context.Context // This context ends when the work is told to stop.
	cancelWork     context.CancelCauseFunc
	returned       context.Context // This context ends when the work has returned.
	markReturned   context.CancelFunc
	unhealthy      context.Context // This context ends when the health check has failed too often.
	stopPublishing func()          // The function is nil unless publishRank runs.

	mu          sync.Mutex
	renewalErr  error       // The last renewal has failed with this error. A cancellation does not count.
	steppedDown bool        // A step-down counts even if the work had been told to stop before.
	wasUnable   bool        // CanWork was failing when the work was told to stop.
	toldAt      time.Time   // The work was told to stop at this time.
	overdue     *time.Timer // The timer logs work that does not return.
	endedAt     time.Time
	ending      wire.Ending // The release writes the ending into the history.
}

// Held reports whether the lease is valid now. t may be nil.
func (t *Term) Held() bool { return t != nil && t.Lease.Held() }

// Holder returns t as others read it when it begins, but with its current rank.
func (t *Term) Holder() Holder {
	h := newHolder(t.metadata, t.Epoch, t.leaseDuration)
	h.Rank = t.rank()
	return h
}

// LeaseDuration returns the TTL of the lease.
func (t *Term) LeaseDuration() time.Duration { return t.leaseDuration }

// Begin records that the work begins, and returns its context. The context has t and the values of parent, and only Stop ends it.
func (t *Term) Begin(parent context.Context) context.Context {
	t.work, t.cancelWork = context.WithCancelCause(With(context.WithoutCancel(parent), t))
	t.returned, t.markReturned = context.WithCancel(context.Background())
	t.unhealthy = t.candidate.Health.Unhealthy()
	if t.candidate.ability != nil || t.pinned {
		held, cancel := t.Lease.Context(context.Background())
		t.stopPublishing = cancel
		go t.publishRank(held)
	}
	t.candidate.latest.Store(t)
	return t.work
}

// RecordRenewal takes the result of a renewal by the driver, so that End can tell whether the driver has given up.
func (t *Term) RecordRenewal(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.renewalErr = err; errors.Is(err, context.Canceled) {
		t.renewalErr = nil
	}
}

// WhyLost returns why the lease was lost, or else why its last renewal has failed, or nil.
func (t *Term) WhyLost() error {
	err := t.Lease.Err()
	if loss := (Loss{}); errors.As(err, &loss) {
		return loss.Why
	}
	if errors.Is(err, redlock.ErrLockLost) {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.renewalErr
}

// Proclaim replaces the advertised value. Its errors are those of redlock.Lock.SetMetadata.
func (t *Term) Proclaim(ctx context.Context, value string) error {
	return t.publish(ctx, func(m *Metadata) { m.Advertised = value })
}

// WakeFollowers makes the followers read the lease again.
func (t *Term) WakeFollowers(ctx context.Context) error { return t.publish(ctx, func(*Metadata) {}) }

// publish changes the metadata of the lease. Calls take turns, so that none undoes the change of another.
func (t *Term) publish(ctx context.Context, change func(*Metadata)) error {
	select {
	case m := <-t.published:
		change(&m)
		defer func() { t.published <- m }()
		return t.Lease.SetMetadata(ctx, m.encode())
	case <-ctx.Done():
		return ctx.Err()
	}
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
	case t.unhealthy.Err() != nil:
		return fmt.Errorf("%w: %w", ErrUnhealthy, context.Cause(t.unhealthy))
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
	case <-t.unhealthy.Done():
	case <-t.Lease.ReleaseRequested():
	case <-t.work.Done(): // Somebody has called Stop.
		return context.Cause(t.work)
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrStopping, context.Cause(ctx))
	}
	return t.StopCause()
}

// SteppedDown reports whether this leader gives way to others, by itself or because it was asked to.
func (t *Term) SteppedDown() bool {
	select {
	case <-t.Lease.ReleaseRequested():
		return true
	default:
		t.mu.Lock()
		defer t.mu.Unlock()
		return t.steppedDown
	}
}

// End records that this candidate no longer leads. It reports whether the lease was lost.
func (t *Term) End() (lost bool) {
	if t.stopPublishing != nil {
		t.stopPublishing()
	}
	t.mu.Lock()
	t.endedAt = time.Now()
	if t.overdue != nil {
		t.overdue.Stop()
	}
	unrenewed := t.renewalErr != nil
	t.mu.Unlock()

	err := t.Lease.Err()
	lost = errors.Is(err, redlock.ErrLockLost)
	switch metrics := t.candidate.Metrics; {
	case metrics == nil:
	case lost:
		metrics.CountLoss(reasonForLoss(err))
	case unrenewed: // The driver has given up before the lease expired.
		metrics.CountLoss(redlock.LossUnreachable)
	}
	return lost
}

// Leading reports whether the lease is held, and End has not been called. t may be nil.
func (t *Term) Leading() bool {
	if !t.Held() {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.endedAt.IsZero()
}

// LeaveToExpire ends the renewals of a lease that is not released.
func (t *Term) LeaveToExpire() { t.Lease.StopRenewing() }

// SetResult says what the history shows for this term instead of a reason: see wire.Ending.
func (t *Term) SetResult(result string) { t.setEnding(wire.Ending{Result: result}) }

// SetEffect says what the release does to the history. Of SetEffect and SetResult, the last call counts.
func (t *Term) SetEffect(effect wire.Effect) { t.setEnding(wire.Ending{Effect: effect}) }

func (t *Term) setEnding(e wire.Ending) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ending = e
}

// Release releases the lease, and tells the history why. Its errors are those of redlock.Lock.Unlock.
func (t *Term) Release(ctx context.Context) error {
	t.mu.Lock()
	ending := t.ending
	ending.Rank = Rank{Priority: t.metadata.Priority, Unable: t.wasUnable}.score()
	t.mu.Unlock()
	reason := redlock.EndReleased
	switch cause := t.Cause(); {
	case errors.Is(cause, ErrUnhealthy):
		reason = redlock.EndUnhealthy
	case errors.Is(cause, ErrSteppedDown):
		reason = redlock.EndSteppedDown
	}
	return t.Lease.Release(ctx, reason, ending)
}

// ReleaseLost lets others lead if the lease is lost. Call it when the work has returned: otherwise they wait until its TTL has ended.
func (t *Term) ReleaseLost(ctx context.Context) {
	if errors.Is(t.Lease.Err(), redlock.ErrLockLost) {
		_ = t.Lease.Release(ctx, redlock.EndReleased, wire.Ending{})
	}
}
