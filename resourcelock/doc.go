// Package resourcelock implements client-go's resourcelock.Interface with a lease in Redis. An unmodified
// leaderelection.LeaderElector and an unmodified controller-runtime manager can elect with it.
//
// Most programs get the same lock with less code: from package redlockelect for client-go's elector, or from package redlockctrl for
// a manager. Use this package to elect in Redis alone under client-go's elector, or for settings that those packages lack. A new
// program is better served by package election, which keeps the lease until the work has returned.
//
// # With client-go
//
// Make a [Lock] with [New], put it in the place of the LeaseLock, and run the elector with a context from [Lock.Context]:
//
//	api := apiwait.Enable(cluster) // cluster is the rest.Config, before any client is made from it.
//	lock, err := resourcelock.New(resourcelock.Config{
//		Manager: manager, Namespace: "default", Name: "my-controller", FastHandover: true, CanWork: api.Check,
//	})
//	...
//	ctx, cancel := lock.Context(ctx)
//	defer cancel()
//	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{Lock: lock, ...})
//
// ReleaseOnCancel with FastHandover leaves the work no time to stop: the next leader begins within milliseconds of your cancellation, so
// stop the work before you cancel, or leave ReleaseOnCancel off.
//
// With package apiwait, a leader that alone has lost the API server makes way, and informers work again right after an outage: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/api-server.md.
//
// This lock has no Kubernetes Lease, so it does not exclude replicas that still run a LeaseLock. To replace one in a rolling update,
// set Config.OrLease, or follow https://github.com/ndyakov/go-redlock/blob/main/docs/migrating.md#from-a-lease-to-redis-alone.
//
// The context ends as soon as the lease is lost, before anybody else can lead. client-go alone would continue: it gives up one
// RenewDeadline after its first failed renewal, which is up to 12s after the last successful one with the usual durations.
//
// Leave the option Recovery off, which client-go has from v0.38. It lets an elector resume its term after the event "stopped leading",
// without a callback. This lock ends the term at that event and refuses to resume it, so that work never goes on under another epoch.
// Run then returns. With Recovery, client-go also records that event before it releases the lease. So ReleaseOnCancel has no effect, and
// the next leader waits for the TTL.
//
// # With controller-runtime
//
// To wire a manager without package redlockctrl, make the lock as above, with apiwait. Give the manager the lock and [Lock.BaseContext],
// and add the lock as a Runnable. Only all three together stop the work as soon as the lease is lost:
//
//	mgr, err := ctrl.NewManager(cluster, ctrl.Options{
//		LeaderElection:                      true,
//		LeaderElectionResourceLockInterface: lock,
//		BaseContext:                         lock.BaseContext,
//	})
//	...
//	err = mgr.Add(lock)
//
// [Lock.Collector] has the metrics, [Lock.Probe] is for a readiness check, and [Lock.Check] is for a liveness check.
//
// # The end of a term
//
// The margin is the time that client-go gives a leader to exit: LeaseDuration minus RenewDeadline, and here a second at least.
//
//   - If a leader steps down because it has lost the API server, the next leader waits for the margin. It counts from the call of
//     OnStoppedLeading, or from the return of a manager's Start.
//   - At any other step-down, a manager releases the lease just before Start returns. Under client-go's elector, the next leader waits
//     for the margin with ReleaseOnCancel, and for the TTL without it.
//   - After a loss, the next leader waits for the TTL, unless a manager has stopped its Runnables.
//
// The CancelFunc of [Lock.Context] ends these waits, so call it only when the work has stopped. Followers poll a Kubernetes Lease, so
// with OrLease or AndLease they begin up to 3s later with FastHandover and the usual durations, and up to 10s later without it.
//
// # With a Kubernetes Lease
//
// By default Redis alone elects. With Config.OrLease the lock keeps a Kubernetes [Lease] as well, and the leader survives an outage of
// either one: see https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#how-it-works. With Config.AndLease the leader needs
// both, as a step of a migration: see https://github.com/ndyakov/go-redlock/blob/main/docs/migrating.md.
//
// # Terms and epochs
//
// A term is one acquisition of the lease. With a single Redis it has an epoch, which is greater than that of every earlier
// term, and LeaderTransitions is the epoch less one, unless the Manager is Volatile.
// With a Redlock Manager there are epochs only with Config.QuorumFencing;
// otherwise the epoch is 0, and client-go counts LeaderTransitions.
//
// After a loss the lock refuses to acquire the lease again until the elector has reported that it stopped leading. So a leader
// cannot pass from one term to the next without its callbacks.
//
// # Differences from a Lease
//
// With Redis alone, nobody takes over while the key exists: the server decides when a lease expires, not each candidate. The times
// in the record are for display. A lease that is free but was held before is reported as a record without a holder, so that
// LeaderTransitions continues.
//
// A candidate holds only the leases that it has acquired itself. The lease of an earlier process with the same identity is
// shown as another process's. Therefore a second Run after one with ReleaseOnCancel false waits until the TTL is over.
//
// # In a MultiLock
//
// client-go's MultiLock can take the place of Config.AndLease in a migration, if the other replicas use a plain Lease and not OrLease.
// Prefer AndLease, because a MultiLock is safe only under these rules:
//
//   - Make the Lease the Primary and this lock the Secondary, in both directions of the migration. MultiLock reads its secondary again
//     just before it writes it. A Lease in that place would be overwritten although its leader has renewed it, and two would lead until
//     the old leader's RenewDeadline. As the primary, the Lease is protected by its resourceVersion. Redis is protected in either place.
//   - Give the Lease's lock the identity of [Lock.Identity]. MultiLock writes the identity of its primary into both records, and this
//     lock compares it to recognise a lease that an earlier process has left behind.
//   - Still use [Lock.Context], or [Lock.BaseContext] with mgr.Add(lock).
//   - Do not set FastHandover: while a follower waits for Redis, the Lease that MultiLock has read becomes stale.
//   - Do not use a Volatile Manager: MultiLock does not renew the Lease while the first term waits. Do not set Priority or CanWork.
//   - Do not delete the Lease, and start Redis before the first replica with a MultiLock. If the Lease does not exist, MultiLock may
//     treat one that another candidate has just created as its own.
//
// While a replica with Redis alone leads, each follower with a MultiLock may log "Failed to update lease" once or twice: it got the
// Lease, but not Redis. After a crash, or when the last leader with Redis alone stops, such a follower may need a LeaseDuration and 4.4
// RetryPeriods to take over, 24s by default. The elector waits for one LeaseDuration after each change that it observes.
//
// # What is not guaranteed
//
// Without Context or mgr.Add, client-go continues to lead until its RenewDeadline after the lease is lost, and releases the
// lease before it stops the work. A process that is paused between a check of its lease and a write may write while another
// leads: only the storage can refuse that, by comparing epochs.
package resourcelock
