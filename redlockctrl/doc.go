// Package redlockctrl adds Redis to the leader election of a Kubernetes operator that is built on controller-runtime.
//
// With a Kubernetes Lease alone, an API server that is slow or away for ten seconds ends the operator with "leader election lost".
// With this package the operator keeps its Lease, and Redis improves it:
//
//   - The leader lives through an outage of the API server, for up to two minutes by default, and works again right after it.
//   - A follower takes over within milliseconds of a shutdown, and as soon as the container of a crashed leader starts again.
//   - Each leader's time in office, its term, has a growing number, the epoch. With it, the API server or a database can refuse the
//     late writes of a former leader.
//
// While Redis is away, the election is that of a plain Lease.
//
// # Getting started
//
// In main, bind the flags of a [Config], and let [Config.NewManager] build the manager from the options that you have:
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
// Then give the Deployment the address of a Redis. A single server will do, even one Pod without a volume, but a few [managed services]
// need care. Keep Redis off the nodes of the operator: [Config.MaxAPIOutage] says why. The scheme rediss turns TLS on.
//
//	--leader-elect-redis=rediss://redis.example.com:6379
//	--leader-elect-redis-password-file=/etc/redis/password
//
// Without an address, as in "make run", the manager is that of ctrl.NewManager. Pods with and without an address share one election,
// so an ordinary rolling update adds the address or removes it.
//
// # Fencing
//
// A leader can be paused, and send a write after another replica has taken over. No election can prevent that, but the receiver of
// the write can refuse an epoch that is lower than one that it has seen. That is called fencing. You need it where the next Reconcile
// would not repair a late write.
//
// For Kubernetes objects, give your reconcilers the client of [Manager.FencedClient]:
//
//	api, err := mgr.FencedClient(fenced.Fence{HideStamps: true}) // was: mgr.GetClient()
//	if err != nil {
//		log.Fatal(err)
//	}
//	err = (&OrderReconciler{Client: api}).SetupWithManager(mgr)
//
// For a database, [election.EpochFrom] returns the epoch in Reconcile. Compare and store it in the statement that writes:
//
//	epoch, ok := election.EpochFrom(ctx)
//	if !ok {
//		return ctrl.Result{}, errors.New("there is no epoch: give the address of a Redis")
//	}
//	result, err := db.ExecContext(ctx, // if no row changes, a later leader has written it
//		"UPDATE orders SET state = $1, epoch = $2 WHERE id = $3 AND epoch <= $2", state, epoch, id)
//
// # Which replica leads
//
// Every replica checks that it reaches the API server, and a leader that alone has lost it hands over. Three fields let you say more:
//
//	leader := redlockctrl.Config{
//		OrLease:     true,
//		Priority:    10,             // prefer this replica to those with a lower number
//		CanWork:     db.PingContext, // hand over if this fails here, and passes on another replica
//		HealthCheck: checkDisk,      // do not lead while this fails, even if nobody else can
//	}
//
// With [Config.Label] the leader's Pod has a label, so that a Service can send traffic only to the leader.
//
// # When a term ends
//
// A manager leads for one term. [Manager.Start] returns [election.ErrLost] if the leader has lost its lease, and
// [election.ErrSteppedDown] if it has made way for another replica. End the process then: Kubernetes starts it again as a follower.
//
// # Probes, metrics and events
//
// The manager's /readyz fails until the replica has once shown that it could lead, so a wrong password stops a rollout at its first
// Pod. Its /metrics has the metrics of the election, and "kubectl get events" shows the changes of leader. [Config.NewManager] has
// the details.
//
// # Redis alone
//
// Without [Config.OrLease], Redis alone elects, and the operator needs no Lease. Its replicas may then run in several clusters, but
// nobody leads while Redis is away. A rolling update from a Lease straight to Redis alone can give two leaders, so go through
// [Config.AndLease].
//
// # Further reading
//
// The [tutorial] deploys an operator, and then stops Redis, the API server and the leader. The [page for operators] takes it to
// production. For a program without controller-runtime, use package [election], or package redlockelect with client-go's elector.
//
// [managed services]: https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#the-address
// [tutorial]: https://github.com/ndyakov/go-redlock/blob/main/docs/tutorial.md
// [page for operators]: https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md
package redlockctrl
