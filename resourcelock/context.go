package resourcelock

import (
	"context"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// ErrSteppedDown means that the leader was asked to step down, or is unhealthy.
//
// Deprecated: Use election.ErrSteppedDown, which is the same value and is declared with the other causes, such as election.ErrLost.
var ErrSteppedDown = candidate.ErrSteppedDown

// Context returns a copy of parent for one LeaderElector.Run. It is cancelled
//   - with the cause election.ErrLost, which also matches redlock.ErrLockLost, when the lease is lost or the elector stops leading without
//     releasing it;
//   - with the cause election.ErrSteppedDown when the leader was asked to step down or is unhealthy. The work has had no time to stop, so
//     an elector with ReleaseOnCancel hands over only after LeaseDuration minus RenewDeadline, or when you call the CancelFunc;
//   - with the cause redlock.ErrNotHeld before the lease is released. client-go may release it while the work is still running.
//
// If the elector has acquired the lease but does not lead, as in a MultiLock that lacks its other lock, that lease never cancels the
// context.
//
// Without this context or mgr.Add(lock), client-go releases the lease before it stops the work. It also keeps leading after the lease is
// lost, for one RenewDeadline from its first failed renewal. With the default durations, that is up to 12s after the last successful
// renewal.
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

// BaseContext is for controller-runtime's manager.Options.BaseContext. It cancels the contexts of all Runnables as soon as the lease is
// lost, including reconcilers, webhooks, probes and metrics. Without it, the manager first waits up to GracefulShutdownTimeout for the
// Runnables that do not need leader election. It also makes election.EpochFrom work in Reconcile.
//
// Create the lock as in the package overview, with apiwait. Pass the lock and BaseContext to the manager, and add the lock as a Runnable.
// All three are needed to stop the work in time:
//
//	mgr, err := ctrl.NewManager(cluster, ctrl.Options{
//		LeaderElection:                      true,
//		LeaderElectionResourceLockInterface: lock,
//		BaseContext:                         lock.BaseContext,
//	})
//	...
//	err = mgr.Add(lock)
//
// Runnables should return nil when their context ends, because the manager's Start returns the first error.
func (l *Lock) BaseContext() context.Context { return l.BaseContextFrom(context.Background()) }

// BaseContextFrom is like BaseContext, but derives the context from parent.
func (l *Lock) BaseContextFrom(parent context.Context) context.Context {
	return l.core().BaseContextFrom(parent)
}

// Start implements a controller-runtime Runnable: after mgr.Add(lock), the manager stops as soon as the lease is lost. Start returns
// election.ErrLost in that case, election.ErrSteppedDown when the leader steps down, and nil when ctx ends.
//
// After that error, the manager waits up to GracefulShutdownTimeout for Runnables that ignore their
// context. If its elector gives up meanwhile, the race detector may report controller-runtime's
// access to that timeout.
func (l *Lock) Start(ctx context.Context) error { return l.core().Start(ctx) }

// NeedLeaderElection returns false: a manager starts the lock whether or not it leads.
func (l *Lock) NeedLeaderElection() bool { return false }
