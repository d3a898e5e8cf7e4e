package resourcelock

import (
	"context"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// ErrSteppedDown says that the leader was asked to step down, or is unhealthy.
//
// Deprecated: Use election.ErrSteppedDown, which is the same value and stands beside the other causes, such as election.ErrLost.
var ErrSteppedDown = candidate.ErrSteppedDown

// Context returns a copy of parent for one LeaderElector.Run. It is cancelled
//   - with the cause election.ErrLost, which is also redlock.ErrLockLost, when the lease is lost, so that the elector stops leading
//     at once, and not at its RenewDeadline; and when the elector stops leading without a release;
//   - with the cause election.ErrSteppedDown when the leader was asked to step down or is unhealthy. The work has had no time to
//     stop, so an elector with ReleaseOnCancel then hands over only after LeaseDuration minus RenewDeadline, or at the CancelFunc;
//   - with the cause redlock.ErrNotHeld before the lease is released. client-go may release it while the work is still running.
//
// A lease that the elector has acquired without leading, as in a MultiLock that lacks the other one, does not cancel it.
//
// Once the elector leads, election.EpochFrom returns the epoch of its term. Call the CancelFunc when Run and the work have
// returned: it frees the context, and releases a lease that was lost or whose leader has stepped down. Others would otherwise wait
// for up to its TTL.
func (l *Lock) Context(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := l.core().Context(parent)
	return ctx, func() {
		cancel()
		l.core().RecordWorkStopped()
	}
}

// BaseContext is for manager.Options.BaseContext of controller-runtime: it ends the contexts of all Runnables as soon as the
// lease of a leader is lost, those of reconcilers, webhooks, probes and metrics included. Otherwise the manager first waits for
// the Runnables that do not need leader election, for GracefulShutdownTimeout at most. Runnables should return nil when their
// context ends: the manager's Start returns the first error. With it, election.EpochFrom works in Reconcile.
func (l *Lock) BaseContext() context.Context { return l.BaseContextFrom(context.Background()) }

// BaseContextFrom is BaseContext for a program that has a base context of its own.
func (l *Lock) BaseContextFrom(parent context.Context) context.Context {
	return l.core().BaseContextFrom(parent)
}

// Start implements a controller-runtime Runnable: after mgr.Add(lock) the manager stops as soon as the lease of a leader is
// lost. Start returns election.ErrLost then, election.ErrSteppedDown when the leader steps down, and nil when ctx ends.
func (l *Lock) Start(ctx context.Context) error { return l.core().Start(ctx) }

// NeedLeaderElection returns false: a manager starts the lock whether or not it leads.
func (l *Lock) NeedLeaderElection() bool { return false }
