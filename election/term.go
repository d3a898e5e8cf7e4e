package election

import (
	"context"
	"errors"
	"fmt"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// term adds to a candidate.Term the channels that keep the callbacks in order.
type term struct {
	*candidate.Term

	proclaiming chan struct{} // It holds a token until the term is recorded, and during each Proclaim.
	began       chan struct{} // It is closed when OnStartedLeading is called.
	done        chan struct{} // It is closed when the lease is lost or released. After a loss, the work may still run.
	err         error         // It says why the term did not end in an orderly way. Read it only after done is closed.
}

func newTerm(won *candidate.Term) *term {
	t := &term{Term: won, proclaiming: make(chan struct{}, 1), began: make(chan struct{}), done: make(chan struct{})}
	t.proclaiming <- struct{}{}
	return t
}

// WithEpoch returns a context with an epoch for EpochFrom. Use it for work that does not get its term's context, and in tests.
func WithEpoch(ctx context.Context, epoch uint64) context.Context {
	return candidate.WithEpoch(ctx, epoch)
}

// EpochFrom returns the epoch of the term for which OnStartedLeading, or Lead's function, was called with ctx. Send it with every write.
// The storage should reject an epoch lower than the highest that it has seen. EpochFrom also works with the contexts of a
// resourcelock.Lock, and so in Reconcile. It returns false for any other context without WithEpoch, and with a Redlock Manager without
// Config.QuorumFencing. It logs the latter case once, to Config.Logger or else to package slog.
func EpochFrom(ctx context.Context) (epoch uint64, ok bool) {
	t := candidate.From(ctx)
	t.WarnWithoutEpoch()
	return t.Epoch, t.Epoch != 0
}

// lead runs a term from its beginning to its end. It returns when others may lead. Work that ignores its context may still
// run then.
func (e *Elector) lead(ctx context.Context, t *term, work func(context.Context)) {
	defer close(t.done)
	defer t.LeaveToExpire() // The renewals must end even if a callback panics.
	workCtx := t.Begin(ctx)
	t.SetRemedy("let the work return when its context ends; it must not wait for OnStoppedLeading, which is called only afterwards")
	e.term.Store(t)
	e.recordResult(ctx, nil)
	e.recordLeader(t.Holder())
	<-t.proclaiming
	e.logger.Info("Started leading", "epoch", t.Epoch)
	go t.run(workCtx, work)

	// 1. Wait for a reason to stop, and tell the work.
	t.Stop(t.AwaitStopCause(ctx))
	reason := t.Explain(t.Cause()) // CanWork may pass again before the work returns.

	// 2. Keep the lease until the work has returned, if possible: nobody else may lead before.
	select {
	case <-t.Lock.Lost():
	case <-t.Returned().Done():
	}

	// 3. Stop leading, then give up the lease.
	lost := t.End()
	e.recordVacancy()
	<-t.began // The lease may be lost before the goroutine of the work runs, but OnStartedLeading must come first.
	t.CallOnStoppedLeading(e.cfg.Callbacks.OnStoppedLeading)
	if lost {
		t.err = e.endLost(t)
	} else {
		t.err = e.endReleased(ctx, t, reason)
	}
}

// run runs OnStartedLeading. As in client-go, a panic is logged and ends the process.
func (t *term) run(ctx context.Context, onStartedLeading func(context.Context)) {
	defer t.MarkReturned()
	defer utilruntime.HandleCrashWithContext(ctx)
	close(t.began)
	onStartedLeading(ctx)
}

// endLost reports the end of a term whose lease was lost.
func (e *Elector) endLost(t *term) error {
	why := t.Lock.Err()
	e.logger.Info("Stopped leading: the lease is lost", "epoch", t.Epoch, "reason", string(redlock.ReasonForLoss(why)), "error", why.Error())
	return ErrLost
}

// endReleased releases the lease of a term whose work has returned, or leaves it to expire if ReleaseOnCancel is not set.
func (e *Elector) endReleased(ctx context.Context, t *term, reason string) error {
	if !e.cfg.ReleaseOnCancel && !t.SteppedDown() {
		t.LeaveToExpire()
		e.logger.Info("Stopped leading: the lease is left to expire", "epoch", t.Epoch, "reason", reason)
		return nil
	}
	err := t.Release(ctx)
	if errors.Is(err, redlock.ErrLockLost) || errors.Is(err, redlock.ErrClosed) {
		e.logger.Info("Stopped leading: the release was not confirmed", "epoch", t.Epoch, "error", err.Error())
		return fmt.Errorf("%w: %w", ErrLost, err)
	}
	e.logger.Info("Stopped leading: the lease is released", "epoch", t.Epoch, "reason", reason)
	return nil
}
