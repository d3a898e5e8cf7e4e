// Package redlockctrl adds Redis to the leader election of a Kubernetes operator built on controller-runtime.
//
// With a Kubernetes Lease alone, an operator exits with "leader election lost" if the API server is slow or down for ten seconds. With this
// package the operator keeps its Lease, and Redis improves it:
//
//   - The leader survives an API server outage of up to two minutes by default, and resumes work right after it.
//   - A follower takes over within milliseconds of a shutdown, and as soon as a crashed leader's container restarts.
//   - Each leadership term has an increasing number, the epoch, so that a former leader's late writes can be rejected.
//
// While Redis is unavailable, the election works as with a plain Lease.
//
// # Getting started
//
// In main, bind the flags of a [Config], and pass your existing options to [Config.NewManager]:
//
//	leader := redlockctrl.Config{OrLease: true}
//	leader.BindFlags(flag.CommandLine)
//	flag.Parse()
//
//	mgr, err := leader.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{ // was: ctrl.NewManager
//		LeaderElection:                true,
//		LeaderElectionID:              "my-operator",
//		LeaderElectionReleaseOnCancel: true,
//	})
//	if err != nil {
//		log.Fatal(err)
//	}
//	// Add controllers and webhooks as before.
//	if err := mgr.Start(ctrl.SetupSignalHandler()); err != nil {
//		log.Fatal(err)
//	}
//
// Then set the Redis address in the Deployment. A single server is enough, even one Pod without a volume, but a few [managed services] need
// care. Keep Redis off the operator's nodes: if it fails together with the leader, failover takes [Config.MaxAPIOutage]. The rediss scheme
// enables TLS.
//
//	--leader-elect-redis=rediss://redis.example.com:6379
//	--leader-elect-redis-password-file=/etc/redis/password
//
// Without an address, as in "make run", NewManager behaves like ctrl.NewManager. Pods with and without an address share one election, so an
// ordinary rolling update can add or remove Redis.
//
// # When a term ends
//
// A manager leads for one term. [Manager.Start] returns [election.ErrLost] if the leader has lost its lease, and [election.ErrSteppedDown]
// if it has handed over to another replica. Exit after any error: Kubernetes restarts the process
// as a follower.
//
// # Fencing
//
// A paused leader can send a write after another replica has taken over. No election can prevent that. If the next Reconcile would not
// repair such a write, use [fencing]. For Kubernetes objects, give your reconcilers [Manager.FencedClient]. For a database, call
// [election.EpochFrom] in Reconcile, and compare the epoch in each write.
//
// # Redis alone
//
// Without [Config.OrLease], the election uses only Redis. Replicas can then run in several clusters, but there is no leader while Redis is
// unavailable. A rolling update from a Lease straight to Redis alone can result in two leaders, so migrate through [Config.AndLease].
//
// # Further reading
//
//   - The [tutorial] deploys an operator, and the [operator guide] takes it to production.
//   - [Config.Priority], [Config.CanWork] and [Config.HealthCheck] control which replica leads.
//   - [Config.Label] lets a Service route traffic only to the leader.
//   - [Config.NewManager] describes readiness, metrics, events and logs.
//
// Without controller-runtime, use package [election], or package redlockelect for client-go's elector.
//
// [managed services]: https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#the-address
// [fencing]: https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md
// [tutorial]: https://github.com/ndyakov/go-redlock/blob/main/docs/tutorial.md
// [operator guide]: https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md
package redlockctrl
