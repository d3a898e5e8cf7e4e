// Package election elects one leader among the processes that can do the same work, with a lease in Redis. It is for any Go program.
// A controller-runtime operator begins with package redlockctrl instead. The guide is
// https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md.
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
// Lead returns after one term. An [Elector] takes part again after each term, until the context of [Elector.Run] ends:
//
//	e, err := election.New(election.Config{
//		Manager: leases.Manager,
//		Name:    "settlement",
//		Callbacks: leaderelection.LeaderCallbacks{
//			OnStartedLeading: func(ctx context.Context) { work(ctx) },
//			OnStoppedLeading: func() {},
//		},
//		ReleaseOnCancel: true,
//	})
//	...
//	err = e.Run(ctx)
//
// A process that is no candidate can follow an election with [Watch], read its past with [History], and end a term with
// [RequestStepDown] or [RequestHandover]. Package electiontest lets you test your own leader code without a Redis server.
//
// [Config] uses client-go's words (LeaseDuration, RenewDeadline, RetryPeriod) and its type for the callbacks. The lease stores
// client-go's record, so candidates of package resourcelock compete for the same lease. The behaviour differs from client-go's as
// described here.
//
// # A term
//
// A term begins when the candidate has acquired the lease. OnStartedLeading is called in its own goroutine. [EpochFrom]
// returns the epoch of the term, which is greater than that of every earlier term. If OnStartedLeading returns early, the
// term continues.
//
// The lease is renewed every RetryPeriod. It is lost when Redis no longer has it, when no renewal was confirmed within
// RenewDeadline, or when its validity ends, which is before the key can expire in Redis. Then the context of the work is
// cancelled with the cause [ErrLost], and OnStoppedLeading is called at once, even if the work has not returned: others may
// lead from now on. This process takes part again when the work has returned.
//
// A leader stops in an orderly way when Run's context ends ([ErrStopping]), or when [Elector.StepDown] or, in any process,
// [RequestStepDown] is called ([ErrSteppedDown]). The context of the work is cancelled, and the lease is renewed until the work
// has returned, however long that takes: nobody else leads in the meantime. Then OnStoppedLeading is called. With
// ReleaseOnCancel, and always after a request to step down, the lease is then released, and the next leader begins within
// milliseconds. If the lease is lost before the work has returned, the term ends as after any loss.
//
// # Callbacks
//
// OnStoppedLeading is called exactly once for every term, and never without one (client-go also calls it if the candidate
// never led). OnStartedLeading is always called first. IsLeader is already false when OnStoppedLeading is called.
//
// The work must end with its context. It must not wait for OnStoppedLeading, which in an orderly stop is called only after the work has
// returned. The release then waits for OnStoppedLeading, so that should be quick. A callback that hangs is logged, and fails
// [Elector.Check] after Config.StopTimeout.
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
// # Durations
//
// A leader trusts its lease for a little less than the LeaseDuration. This time is the validity: 99% of the LeaseDuration, less 2ms.
// The numbers below are for the defaults, a LeaseDuration of 15s, a RenewDeadline of 10s and a RetryPeriod of 2s.
//
//   - A leader that crashes is replaced one LeaseDuration after its last renewal, which is 13s to 15s after the crash. The
//     AddressTTL of the Manager adds to that.
//   - A leader that cannot reach Redis stops at the RenewDeadline, or at the end of the validity if that comes first. Its work has
//     the rest of the validity to return before another process can lead: 4.8s.
//   - A failed renewal is retried after the RetryDelay of the Manager, or after a fiftieth of the LeaseDuration if that is less, plus
//     up to half of it at random: 0.2s to 0.3s. Each attempt may take the OperationTimeout of the Manager, 0.5s. Leave room for
//     several attempts between the RetryPeriod and the RenewDeadline. The defaults have room for ten.
//   - A leader survives an outage of Redis that is shorter than the RenewDeadline less one RetryPeriod, one OperationTimeout and one
//     such delay: 7.2s. It survives no outage that is longer than the RenewDeadline.
//   - A leader keeps its term on a slow Redis while answers take less than half the RenewDeadline, and less than the ReadTimeout of
//     the client. Still, set the OperationTimeout to several times the slowest normal round trip.
//   - A leader survives a pause of its process that is shorter than the validity less one RetryPeriod: 12.8s. Pauses that are normal
//     for you, such as those of a throttled CPU or a migrated VM, should be shorter than that.
//
// # Ranks
//
// Config.Priority and Config.CanWork give a candidate its rank. Candidates that can work come first, and among them the higher
// priority. A candidate counts as waiting once it has read the lease. The times below are again those of the defaults.
//
//   - A free lease goes to the best candidate that waits, and the others hold back. If the best one has died or stopped, the second
//     best leads after one RetryPeriod, and any other after one and a half. Later handovers do not wait for the missing candidate.
//   - A leader steps down for a follower that has had a higher priority for one LeaseDuration.
//   - If only the leader cannot work, it steps down after about 14s. Three of its checks must fail (6s), a follower must be able to
//     work for three more RetryPeriods (6s), and the leader learns of that with its next renewal (2s).
//   - If no candidate can work, and later all can again, the leader stays, provided that all notice each change within two
//     RetryPeriods of each other.
//   - A better candidate that has asked for the lease, but fails to acquire it, waits twice as long before each further request.
//   - A successor that [RequestHandover] has named keeps its term against any priority. It still makes way if it cannot work.
//
// The history gives "outranked" or "unable to work" as the reason for the end of such a term.
//
// Ranks cost nothing among equal candidates. A follower reads the lease every RetryPeriod while it ranks above the leader, or while it
// or the leader cannot work. Redis keeps the ranks of waiting candidates in the key {namespace/name}:term. If the Redis user may not
// write that key, a free lease goes to the fastest candidate, and a better one then asks it to step down. A process of a release without
// ranks counts as priority 0: it steps down when it is asked, but does not hold back for better candidates.
//
// # What a leader advertises
//
// Config.Advertise is a string that others read together with the leader's identity, such as the address at which it
// serves. [Elector.Proclaim] replaces it during a term. Config.OnLeader and [Watch] report the new value within milliseconds. Each
// change costs one read per candidate.
//
// Followers can forward requests to that address. During a handover, a request can reach a former leader. Let a process that does not
// lead refuse such a request, for example with HTTP status 421, so that the follower can safely send it to the next leader.
//
// # Followers
//
// Followers do not poll. They wait for the release, or until the TTL that they have read is over, and then read the lease
// again: one read per candidate and LeaseDuration. Where releases cannot be received (an ACL, a proxy without
// subscriptions) they read the lease every RetryPeriod. If somebody deletes the lease by hand, or Redis loses it, the leader notices
// that within RetryPeriod. Nobody else leads until its work has returned or its lease must have ended: see [redlock.WithLockDelay].
//
// A follower whose reads have failed for the leader's LeaseDuration reports that nobody leads, until Redis answers it again.
//
// # A leader per controller
//
// An Elector can be added to a controller-runtime manager. [Runnable] returns one that runs a controller while it leads. Give each
// controller an election under its own name, and different replicas can lead the controllers of one manager:
//
//	api := apiwait.Enable(cluster) // Call it before ctrl.NewManager.
//	...
//	c, err := controller.NewUnmanaged("services", controller.Options{Reconciler: r, Logger: mgr.GetLogger()})
//	...
//	err = c.Watch(source.Kind(mgr.GetCache(), &corev1.Service{}, &handler.TypedEnqueueRequestForObject[*corev1.Service]{}))
//	...
//	elected, err := election.Runnable(election.Config{Manager: leases.Manager, Name: "services", CanWork: api.Check}, c)
//	...
//	err = mgr.Add(elected)
//
// Do not build such a controller with ctrl.NewControllerManagedBy: the manager would then start it by itself, outside this election.
//
// The controllers share the caches of the manager, so each replica still watches all objects. The leaders are not balanced: one replica
// may lead all controllers. A replica that loses one of its elections stops its manager, and with it all its controllers. To avoid that,
// use [Restartable], which builds the controller anew for each term. That controller needs SkipNameValidation in its Options.
//
// # Many elections
//
// One process can take part in thousands of elections with one Manager. They share one subscription connection per node and
// the connection pools of the clients. A follower costs one goroutine, the one that calls Run. A leader costs one more, for
// OnStartedLeading. Renewals that are due together share a round trip. A pool of a few dozen connections is enough.
//
// # Metrics
//
// With Config.Registerer, an Elector has these metrics while Run runs. Their label "name" is namespace/name.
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
// https://github.com/ndyakov/go-redlock/blob/main/docs/prometheus/rules.yaml has alerts for them.
//
// # What is not guaranteed
//
// IsLeader and the context of the work are right at the moment of the check. A process that is paused between a check and a
// write may write while another leads. Only the storage can refuse such a write, by comparing epochs: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md. With a Redlock Manager there are epochs only with
// Config.QuorumFencing; without it they are 0.
package election
