// Package resourcelock lets client-go's leader election use Redis as its lock. [Lock] implements client-go's resourcelock.Interface, so it
// works with an unmodified leaderelection.LeaderElector or controller-runtime manager.
//
// By default the election uses Redis alone, so there is no leader while Redis is unavailable. With [Config.OrLease], the lock also holds a
// Kubernetes Lease, and the leader survives an outage of either Redis or the API server.
//
// # With client-go
//
// Create a lock with [New], use it instead of the LeaseLock, and run the elector with a context from [Lock.Context]:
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
// The context is cancelled as soon as the lease is lost, before another candidate can lead. In OnStartedLeading, election.EpochFrom returns
// the epoch, which increases with every term. On Redlock, epochs require [Config.QuorumFencing].
//
// A controller needs apiwait and its check, as above. Without them, a leader that loses only the API
// server keeps its lease in Redis, and never hands over. See [API server outages].
//
// # When the next leader may start
//
// The margin is the time that client-go gives a leader to exit: LeaseDuration minus RenewDeadline, and at least one second with this lock.
//
//   - When you cancel with ReleaseOnCancel and FastHandover, the next leader starts within milliseconds. Stop the work before you cancel,
//     or leave ReleaseOnCancel off.
//   - If a leader steps down because it cannot reach the API server, the next leader waits for the margin. The wait starts when
//     OnStoppedLeading is called, or when a manager's Start returns.
//   - After any other step-down, the next leader waits for the margin with ReleaseOnCancel, and for the TTL without it. A manager instead
//     releases the lease just before Start returns.
//   - If the lease is lost, the next leader waits for the TTL, unless a manager has stopped its Runnables.
//
// The CancelFunc of [Lock.Context] ends these waits, so call it only after the work has stopped.
//
// # Limits
//
//   - A paused leader can still write after another has taken over. Only the storage can reject that write, by comparing epochs.
//   - With Redis alone, this lock does not exclude replicas that still use a LeaseLock. For a rolling update, set [Config.OrLease], or
//     follow the [migration guide].
//   - Leave client-go's Recovery option off, because this lock never resumes a term.
//   - client-go's MultiLock is safe only if you follow the [MultiLock rules]. Prefer [Config.AndLease].
//
// # Further reading
//
// The [client-go guide] lists the differences from a LeaseLock. [Lock.BaseContext] shows the controller-runtime setup. [Lock.Collector]
// provides metrics, [Lock.Probe] a readiness check, and [Lock.Check] a liveness check.
//
// Two packages set up this lock from flags: redlockelect for client-go's elector with a Lease, and redlockctrl for a manager. For a new
// program, consider package election, which holds the lease until the work has returned.
//
// [API server outages]: https://github.com/ndyakov/go-redlock/blob/main/docs/api-server.md
// [migration guide]: https://github.com/ndyakov/go-redlock/blob/main/docs/migrating.md#from-a-lease-to-redis-alone
// [MultiLock rules]: https://github.com/ndyakov/go-redlock/blob/main/docs/client-go.md#in-a-multilock
// [client-go guide]: https://github.com/ndyakov/go-redlock/blob/main/docs/client-go.md#redis-as-the-lock
package resourcelock
