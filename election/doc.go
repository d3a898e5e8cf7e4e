// Package election elects one leader among the processes that can do the same work, with a lease in Redis.
//
//	e, err := election.New(election.Config{
//		Manager:   manager, // *redlock.Manager
//		Namespace: "payments",
//		Name:      "settlement",
//		Callbacks: leaderelection.LeaderCallbacks{
//			OnStartedLeading: func(ctx context.Context) {
//				epoch, _ := election.EpochFrom(ctx)
//				settle(ctx, epoch) // returns when ctx ends
//			},
//			OnStoppedLeading: func() {},
//		},
//		ReleaseOnCancel: true,
//	})
//	...
//	err = e.Run(ctx)
//
// The configuration uses client-go's words (LeaseDuration, RenewDeadline, RetryPeriod) and its type for the callbacks. The
// lease stores client-go's record, so candidates of the resourcelock package compete for the same lease. The behaviour
// differs from client-go's as described here.
//
// # A term
//
// A term begins when the candidate has acquired the lease. OnStartedLeading is called in its own goroutine. EpochFrom
// returns the epoch of the term, which is greater than that of every earlier term. If OnStartedLeading returns early, the
// term continues.
//
// The lease is renewed every RetryPeriod. It is lost when Redis no longer has it, when no renewal was confirmed within
// RenewDeadline, or when its validity ends, which is before the key can expire in Redis. Then the context of the work is
// cancelled with the cause ErrLost, and OnStoppedLeading is called at once, even if the work has not returned: others may
// lead from now on. This process takes part again when the work has returned.
//
// A leader stops in an orderly way when Run's context ends (ErrStopping), or when StepDown or, in any process,
// RequestStepDown is called (ErrSteppedDown). The context of the work is cancelled, and the lease is renewed until the work
// has returned, however long that takes: nobody else leads in the meantime. Then OnStoppedLeading is called. With
// ReleaseOnCancel, and always after a request to step down, the lease is then released, and the next leader begins within
// milliseconds. If the lease is lost before the work has returned, the term ends as after any loss.
//
// # Callbacks
//
// OnStoppedLeading is called exactly once for every term, and never without one (client-go also calls it if the candidate
// never led). OnStartedLeading is always called first. The release waits for OnStoppedLeading, so it should be quick. IsLeader
// is already false when it is called.
//
// Do not end the process in OnStoppedLeading, as programs with client-go often do: the lease is released after it returns. End
// the process when Run has returned.
//
// Config.OnLeader is called for every change that this candidate observes, in order: a new leader, another value that the
// leader advertises, or nobody. OnNewLeader is client-go's callback: it receives every identity that differs from the
// previous one. Nothing waits for these two. While they run, up to 64 changes are queued; then the oldest is dropped. Before
// it returns, Run waits for them for one RetryPeriod.
//
// A panic in a callback is logged and ends the process, as in client-go.
//
// # What a leader advertises
//
// Config.Advertise is a string that others read together with the leader's identity, such as the address at which it
// serves. Elector.Proclaim replaces it during a term. OnLeader and Watch report the new value within milliseconds. Each
// change costs one read per candidate.
//
// # Followers
//
// Followers do not poll. They wait for the release, or until the TTL that they have read is over, and then read the lease
// again: one read per candidate and LeaseDuration. Where releases cannot be received (an ACL, a proxy without
// subscriptions) they read the lease every RetryPeriod. If somebody deletes the lease by hand, or Redis loses it, the leader notices
// that within RetryPeriod. Nobody else leads until its work has returned or its lease must have ended: see redlock.WithLockDelay.
//
// # Controllers
//
// An Elector can be added to a controller-runtime manager. Runnable and Restartable return one that runs a controller while
// it leads, so that different replicas can lead the controllers of one manager.
//
// # Many elections
//
// One process can take part in thousands of elections with one Manager. They share one subscription connection per node and
// the connection pools of the clients. A follower costs one goroutine, the one that calls Run. A leader costs one more, for
// OnStartedLeading. Renewals that are due together share a round trip. A pool of a few dozen connections is enough.
//
// # Metrics
//
// With Config.Registerer, while Run runs; the label name is namespace/name:
//
//	redlock_leader_election_master_status             gauge: 1 while this candidate leads
//	redlock_leader_election_epoch                     gauge: epoch of its term
//	redlock_leader_election_validity_seconds          gauge: how long its lease is valid without another renewal
//	redlock_leader_election_stopping_seconds          gauge: how long its work has been told to stop
//	redlock_leader_election_transitions_total         counter: changes of leader that it has observed
//	redlock_leader_election_renewal_duration_seconds  histogram
//	redlock_leader_election_losses_total              counter, by reason:
//	    expired      the process, or its machine, was paused for longer than the validity of its lease
//	    unreachable  Redis did not confirm a renewal within RenewDeadline
//	    gone         the lease was deleted, or Redis has lost its data
//
// docs/prometheus/rules.yaml has alerts for them.
//
// # What is not guaranteed
//
// IsLeader and the context of the work are right at the moment of the check. A process that is paused between a check and a
// write may write while another leads. Only the storage can refuse such a write, by comparing epochs: see the package
// redlock. With a Redlock Manager there are epochs only with Config.QuorumFencing; without it they are 0.
package election
