// Package election elects one leader among the replicas of any Go program, using a lease in Redis. There is no leader once a Redis outage
// outlasts the RenewDeadline. For a controller-runtime operator, start with package redlockctrl instead.
//
// [Lead] waits until this process leads, runs a function, and releases the lease when the function has returned:
//
//	leases, err := connect.To("redis:6379")
//	...
//	defer leases.Close()
//	cfg := election.Config{Manager: leases.Manager, Name: "settlement", QuorumFencing: true}
//	err = election.Lead(ctx, cfg, func(ctx context.Context) error {
//		epoch, _ := election.EpochFrom(ctx)
//		return settle(ctx, epoch) // It returns when ctx ends.
//	})
//
// Lead returns after one term. [New] returns an [Elector], which competes again after each term until the context of [Elector.Run] ends.
//
// [Config] uses client-go's duration names and callback type, so this package links client-go even without Kubernetes. The lease stores
// client-go's record, so candidates that use package resourcelock can compete for the same lease.
//
// # A term
//
// A term starts when a candidate acquires the lease. An Elector then calls the work, OnStartedLeading, in its own goroutine. The term
// continues even if that callback returns early. [EpochFrom] returns the term's epoch, which is higher than all earlier ones. The work
// must return when its context ends.
//
// The leader renews the lease every RetryPeriod. The lease is lost when Redis no longer has it, when no renewal is confirmed within the
// RenewDeadline, or when its validity ends, just before the key can expire. The work's context is then cancelled with [ErrLost].
// OnStoppedLeading is called immediately, even if the work is still running, because another candidate may now lead. This process
// competes again once the work has returned.
//
// If the lease is deleted or Redis loses it, the leader notices within one RetryPeriod. No other candidate leads until the work has
// returned or the lease would have expired: see [redlock.WithLockDelay].
//
// A leader stops gracefully when Run's context ends ([ErrStopping]), or when it is asked to step down ([ErrSteppedDown]). It cancels the
// work's context, keeps renewing the lease until the work has returned, however long that takes, and calls OnStoppedLeading. With
// ReleaseOnCancel, and always after a step-down, it then releases the lease, and the next leader starts within milliseconds. If the
// lease is lost in the meantime, the term ends as after any loss.
//
// # What is not guaranteed
//
// IsLeader and the work's context are accurate only at the moment you check them. A process that is paused between a check and a write
// may write while another process leads. Only the storage can reject that write, by comparing epochs: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md. With a Redlock Manager, epochs are 0 unless you set
// Config.QuorumFencing.
//
// # Many elections
//
// One Manager supports thousands of elections. They share one subscription connection per node and the clients' connection pools, where a
// few dozen connections are enough. Renewals that are due together share a round trip. A follower uses only the goroutine that calls
// Run, and a leader uses one more.
//
// # See also
//
//   - [Watch] and [History] let any process observe an election. [RequestStepDown] and [RequestHandover] let it end a term.
//   - [Config.Advertise] and [Elector.Proclaim] publish the leader's address.
//   - [Runnable] and [Restartable] elect a leader for each controller of a controller-runtime manager.
//   - Package electiontest tests your leader code without a Redis server.
//   - Callbacks, timing, priorities and health checks: https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md.
//   - Metrics and alerts: https://github.com/ndyakov/go-redlock/blob/main/docs/operating.md#metrics.
package election
