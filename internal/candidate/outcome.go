package candidate

import (
	"context"
	"errors"
	"sync"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// outcome is what the driver has reported of a term, for the log, the metrics and the history.
type outcome struct {
	mu         sync.Mutex
	renewalErr error       // The last renewal has failed with this error. A cancellation does not count.
	ending     wire.Ending // The release writes the ending into the history.
}

func (o *outcome) setRenewal(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.renewalErr = err
}

func (o *outcome) lastRenewal() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.renewalErr
}

func (o *outcome) setEnding(e wire.Ending) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ending = e
}

func (o *outcome) lastEnding() wire.Ending {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.ending
}

// RecordRenewal takes the result of a renewal by the driver, so that End can tell whether the driver has given up.
func (t *Term) RecordRenewal(err error) {
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	t.outcome.setRenewal(err)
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
	return t.outcome.lastRenewal()
}

// SetResult says what the history shows for this term instead of a reason: see wire.Ending.
func (t *Term) SetResult(result string) { t.outcome.setEnding(wire.Ending{Result: result}) }

// SetEffect says what the release does to the history. Of SetEffect and SetResult, the last call counts.
func (t *Term) SetEffect(effect wire.Effect) { t.outcome.setEnding(wire.Ending{Effect: effect}) }

// Release releases the lease, and tells the history why. Its errors are those of redlock.Lock.Unlock.
func (t *Term) Release(ctx context.Context) error {
	ending := t.outcome.lastEnding()
	ending.Rank = t.rankAtStop()
	reason := redlock.EndReleased
	switch cause := t.Cause(); {
	case errors.Is(cause, ErrUnhealthy):
		reason = redlock.EndUnhealthy
	case errors.Is(cause, ErrSteppedDown):
		reason = redlock.EndSteppedDown
	}
	return t.Lease.Release(ctx, reason, ending)
}

// GiveNotice is for a term whose process may exit without a release. It tells the history why the
// term ends, and wakes the followers, which would sleep until the expiry that they know.
func (t *Term) GiveNotice(ctx context.Context, reason redlock.EndReason) {
	t.Lease.GiveNotice(ctx, wire.Ending{Rank: t.rankAtStop(), Result: string(reason)})
}

func (t *Term) rankAtStop() int64 {
	return Rank{Priority: t.metadata.first.Priority, Unable: t.work.stopState().wasUnable}.score()
}

// ReleaseLost lets others lead if the lease is lost. Call it when the work has returned: otherwise they wait until its TTL has ended.
func (t *Term) ReleaseLost(ctx context.Context) {
	if errors.Is(t.Lease.Err(), redlock.ErrLockLost) {
		_ = t.Lease.Release(ctx, redlock.EndReleased, wire.Ending{})
	}
}
