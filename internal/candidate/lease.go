package candidate

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/hook"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// Lease decides how long a term lasts. It is a lease in Redis, alone or with a Kubernetes Lease. The methods are those of redlock.Lock.
type Lease interface {
	Held() bool
	ValidUntil() time.Time
	Lost() <-chan struct{}
	Err() error
	Context(parent context.Context) (context.Context, context.CancelFunc)
	ReleaseRequested() <-chan struct{}

	Extend(ctx context.Context, ttl time.Duration) error
	StopRenewing()
	SetMetadata(ctx context.Context, metadata string) error
	Supersede(ctx context.Context, epoch uint64) error

	// Release unlocks the lease, and writes into the history how the term has ended.
	Release(ctx context.Context, reason redlock.EndReason, ending wire.Ending) error

	// GiveNotice writes the ending into the history, and wakes the followers. The lease stays.
	GiveNotice(ctx context.Context, ending wire.Ending)
}

var leases = hook.Registered[*redlock.Lock, *redlock.Witness, redlock.Holder]()

// InRedis is the Lease of a Lock.
type InRedis struct{ *redlock.Lock }

func (l InRedis) Release(ctx context.Context, reason redlock.EndReason, ending wire.Ending) error {
	return leases.Release(ctx, l.Lock, string(reason), ending)
}

func (l InRedis) GiveNotice(ctx context.Context, ending wire.Ending) {
	leases.GiveNotice(l.Lock, ctx, ending)
}

// Loss is the error of a Lease that is lost for a reason that Redis does not tell. It is redlock.ErrLockLost.
type Loss struct {
	Reason redlock.LossReason
	Why    error
}

func (l Loss) Error() string   { return redlock.ErrLockLost.Error() + ": " + l.Why.Error() }
func (l Loss) Unwrap() []error { return []error{redlock.ErrLockLost, l.Why} }

func reasonForLoss(err error) redlock.LossReason {
	if loss := (Loss{}); errors.As(err, &loss) {
		return loss.Reason
	}
	return redlock.ReasonForLoss(err)
}
