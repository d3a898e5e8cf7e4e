package election

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/leadership"
	"github.com/ndyakov/go-redlock/internal/record"
	"github.com/ndyakov/go-redlock/redlock"
)

// term is one period of leadership of this candidate, from the acquisition of the lease to its loss or release.
type term struct {
	lock   *redlock.Lock // used for this term only
	record rl.LeaderElectionRecord
	leader Leader // this candidate, as the term began
	epoch  uint64

	proclaiming chan struct{} // holds a token during a Proclaim, and until the term is noted

	ctx    context.Context // passed to OnStartedLeading
	cancel context.CancelCauseFunc

	began        chan struct{}   // closed when OnStartedLeading is called
	returned     context.Context // ends when OnStartedLeading has returned
	markReturned context.CancelFunc

	steppedDown atomic.Bool // StepDown was called, perhaps after ctx had ended for another reason

	toldAt  atomic.Pointer[time.Time] // when the work was told to stop; nil before
	endedAt atomic.Pointer[time.Time] // when IsLeader became false; nil before
	done    chan struct{}             // closed when the lease is lost or released; the work may still run after a loss
	err     error                     // why the term did not end in an orderly way; valid after done is closed
}

// newTerm returns a term whose context has the values of ctx but does not end with it: lead decides when the work has to
// stop.
func (e *Elector) newTerm(ctx context.Context, lock *redlock.Lock, r rl.LeaderElectionRecord) *term {
	t := &term{lock: lock, record: r, epoch: lock.FencingToken(), began: make(chan struct{}), done: make(chan struct{})}
	t.proclaiming = make(chan struct{}, 1)
	t.proclaiming <- struct{}{}
	t.leader = Leader{
		Identity:    r.HolderIdentity,
		Epoch:       t.epoch,
		Advertised:  e.cfg.Advertise,
		Since:       r.AcquireTime.Time,
		Transitions: record.Transitions(t.epoch, r.LeaderTransitions),
	}
	t.ctx, t.cancel = context.WithCancelCause(leadership.With(context.WithoutCancel(ctx), leadership.Term{Epoch: t.epoch, Election: e.lease, Lock: lock}))
	t.returned, t.markReturned = context.WithCancel(context.Background())
	return t
}

func (t *term) isLeading() bool { return t.endedAt.Load() == nil && t.lock.Held() }

// askedToStepDown reports whether StepDown or RequestStepDown was called in this term.
func (t *term) askedToStepDown() bool {
	select {
	case <-t.lock.ReleaseRequested():
		return true
	default:
		return t.steppedDown.Load()
	}
}

// WithEpoch returns a context with an epoch for EpochFrom. Use it for work that does not get the context of its term, and in tests.
func WithEpoch(ctx context.Context, epoch uint64) context.Context {
	return leadership.With(ctx, leadership.Term{Epoch: epoch})
}

// EpochFrom returns the epoch of the term for which OnStartedLeading, or the function of Lead, was called with ctx. Send it
// with every write. The storage should refuse an epoch that is lower than the highest one so far. It also works with
// the contexts of a resourcelock.Lock, and so in Reconcile. It returns false for any other context without WithEpoch,
// and with a Redlock Manager without Config.QuorumFencing.
func EpochFrom(ctx context.Context) (epoch uint64, ok bool) {
	epoch = leadership.From(ctx).Epoch
	return epoch, epoch != 0
}

// lead runs a term from its beginning to its end. It returns when others may lead. Work that ignores its context may still
// run then.
func (e *Elector) lead(ctx context.Context, t *term, work func(context.Context)) {
	defer close(t.done)
	e.term.Store(t)
	defer t.lock.StopRenewing() // also if a callback panics
	e.noteResult(ctx, nil)
	e.noteLeader(t.leader)
	<-t.proclaiming
	e.logger.Info("Started leading", "epoch", t.epoch)
	go t.work(work)

	// 1. Wait for a reason to stop, and tell the work.
	unhealthy := e.health.Unhealthy()
	select {
	case <-t.lock.Lost():
		t.cancel(ErrLost)
	case <-t.ctx.Done(): // StepDown
	case <-unhealthy.Done():
		t.steppedDown.Store(true)
		t.cancel(fmt.Errorf("%w: %w", ErrUnhealthy, context.Cause(unhealthy)))
	case <-t.lock.ReleaseRequested(): // RequestStepDown
		t.cancel(ErrSteppedDown)
	case <-ctx.Done():
		t.cancel(fmt.Errorf("%w: %w", ErrStopping, context.Cause(ctx)))
	}
	// 2. Keep the lease until the work has returned, if possible: nobody else may lead before.
	e.awaitWork(t)
	lost := !t.lock.Held()

	// 3. Stop leading, then give up the lease.
	now := time.Now()
	t.endedAt.Store(&now)
	e.noteVacancy()
	<-t.began // the lease may be lost before the goroutine of the work runs
	e.cfg.Callbacks.OnStoppedLeading()
	if t.lock.StopRenewing(); lost {
		t.err = e.endLost(t)
	} else {
		t.err = e.endReleased(ctx, t)
	}
}

// work runs OnStartedLeading. As in client-go, a panic is logged and ends the process.
func (t *term) work(onStartedLeading func(context.Context)) {
	defer t.markReturned()
	defer utilruntime.HandleCrashWithContext(t.ctx)
	close(t.began)
	onStartedLeading(t.ctx)
}

// endLost reports the end of a term whose lease was lost.
func (e *Elector) endLost(t *term) error {
	why := t.lock.Err()
	reason := redlock.ReasonForLoss(why)
	e.metrics.CountLoss(reason)
	e.logger.Info("Stopped leading: the lease is lost", "epoch", t.epoch, "reason", string(reason), "error", why.Error())
	return ErrLost
}

// endReleased releases the lease of a term whose work has returned, or leaves it to expire if ReleaseOnCancel is not set.
func (e *Elector) endReleased(ctx context.Context, t *term) error {
	cause := context.Cause(t.ctx)
	if !e.cfg.ReleaseOnCancel && !t.askedToStepDown() {
		e.logger.Info("Stopped leading: the lease is left to expire", "epoch", t.epoch, "reason", cause.Error())
		return nil
	}
	if errors.Is(cause, ErrUnhealthy) {
		t.lock.SetEndReason(redlock.EndUnhealthy)
	} else if errors.Is(cause, ErrSteppedDown) {
		t.lock.SetEndReason(redlock.EndSteppedDown)
	}
	err := t.lock.Unlock(ctx)
	if errors.Is(err, redlock.ErrLockLost) || errors.Is(err, redlock.ErrClosed) {
		e.logger.Info("Stopped leading: the release was not confirmed", "epoch", t.epoch, "error", err.Error())
		return fmt.Errorf("%w: %w", ErrLost, err)
	}
	e.logger.Info("Stopped leading: the lease is released", "epoch", t.epoch, "reason", cause.Error())
	return nil
}
