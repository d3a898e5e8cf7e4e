package resourcelock

import (
	"context"
	"errors"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Context returns a copy of parent for one LeaderElector.Run. It is cancelled
//   - with the cause election.ErrLost, which is also redlock.ErrLockLost, when the lease is lost, so that the elector stops leading
//     at once, and not at its RenewDeadline; and when the elector stops leading without a release;
//   - with the cause election.ErrSteppedDown when the leader was asked to step down or is unhealthy, so that an elector with
//     ReleaseOnCancel hands over;
//   - with the cause redlock.ErrNotHeld before the lease is released. client-go may release it while the work is still running.
//
// A lease that the elector has acquired without leading, as in a MultiLock that lacks the other one, does not cancel it.
//
// Once the elector leads, election.EpochFrom returns the epoch of its term. Call the CancelFunc when Run and the work have
// returned: it frees the context, and releases a lease that was lost or whose leader has stepped down. Others would otherwise wait
// until its TTL has ended.
func (l *Lock) Context(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := l.newContext(parent, nil)
	stopChecking := l.candidate.StartChecks(ctx)
	return ctx, func() {
		cancel()
		stopChecking()
		l.releaseStopped()
	}
}

// BaseContext is for manager.Options.BaseContext of controller-runtime: it ends the contexts of all Runnables as soon as the
// lease of a leader is lost, those of reconcilers, webhooks, probes and metrics included. Otherwise the manager first waits for
// the Runnables that do not need leader election, for GracefulShutdownTimeout at most. Runnables should return nil when their
// context ends: the manager's Start returns the first error. With it, election.EpochFrom works in Reconcile.
func (l *Lock) BaseContext() context.Context { return l.BaseContextFrom(context.Background()) }

// BaseContextFrom is BaseContext for a program that has a base context of its own.
func (l *Lock) BaseContextFrom(parent context.Context) context.Context {
	base, _ := l.newContext(parent, ErrSteppedDown) // the manager then stops its Runnables in order
	return base
}

// Start implements a controller-runtime Runnable: after mgr.Add(lock) the manager stops as soon as the lease of a leader is
// lost. Start returns election.ErrLost then, election.ErrSteppedDown when the leader steps down, and nil when ctx ends.
func (l *Lock) Start(ctx context.Context) error {
	l.managed.Store(true)
	ctx, cancel := l.newContext(ctx, redlock.ErrNotHeld)
	defer cancel()
	defer l.candidate.StartChecks(ctx)()
	<-ctx.Done()
	if cause := context.Cause(ctx); errors.Is(cause, redlock.ErrLockLost) || errors.Is(cause, ErrSteppedDown) {
		return l.wrap("leading", cause)
	}
	if t := l.candidate.Leading(); t != nil { // the manager stops, and the StopTimeout begins
		t.Stop(candidate.ErrStopping)
	}
	return nil
}

// NeedLeaderElection returns false: a manager starts the lock whether or not it leads.
func (l *Lock) NeedLeaderElection() bool { return false }

// workContext is the context of work that belongs to the current term, or to the next.
type workContext struct {
	candidate.Pending
	cancel   context.CancelCauseFunc
	survives error // a cause that does not end it, or nil
}

// newContext returns a copy of parent that cancelContexts ends, for every cause but the one that it survives.
func (l *Lock) newContext(parent context.Context, survives error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.term; t != nil && t.led && !t.held() {
		cancel(candidate.ErrLost)
		return ctx, func() {}
	}
	work := &workContext{Pending: candidate.Pending{Context: ctx}, cancel: cancel, survives: survives}
	if t := l.term; t != nil && t.led {
		work.Begin(t.Term)
	}
	l.contexts[work] = struct{}{}
	return work, func() {
		l.mu.Lock()
		delete(l.contexts, work)
		l.mu.Unlock()
		cancel(context.Canceled)
	}
}

// cancelContexts ends the work of t. It reports false, and does nothing, unless t is the current term.
func (l *Lock) cancelContexts(t *term, cause error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.term != t {
		return false
	}
	l.cancelContextsLocked(cause)
	return true
}

func (l *Lock) cancelContextsLocked(cause error) {
	for work := range l.contexts {
		if !errors.Is(cause, work.survives) {
			work.cancel(cause)
			delete(l.contexts, work)
		}
	}
}
