// Package shardctrl distributes a controller-runtime controller's objects across all replicas. Each replica reconciles the objects of the
// shards that it leads. An object's "namespace/name" determines its shard ([shards.For]).
//
// Create a [Sharding] with [New], add it to the manager, and give the controller its predicate, its source and its reconciler:
//
//	api := apiwait.Enable(cluster) // Call it before ctrl.NewManager.
//	...
//	sharding, err := shardctrl.New(shards.Config{Manager: manager, Namespace: "shop", Name: "orders", Shards: 64, HealthCheck: api.Check})
//	...
//	err = mgr.Add(sharding)
//	...
//	err = ctrl.NewControllerManagedBy(mgr).
//		For(&shopv1.Order{}, builder.WithPredicates(sharding.Predicate())).
//		WatchesRawSource(sharding.Source(mgr.GetCache(), &shopv1.OrderList{})).
//		Complete(sharding.Reconciler(reconciler))
//
// With that HealthCheck, a replica that cannot reach the API server hands over its shards. With a redlockctrl manager, use
// mgr.CheckAPIServer instead.
//
// # The three parts
//
// [Sharding.Reconciler] ensures that only one replica reconciles an object: it drops requests unless this replica leads the shard. The
// reconciler's context carries the epoch (election.EpochFrom), and ends when the shard is handed over or lost. A shard is handed over when
// the reconciliations of its objects have returned.
//
// [Sharding.Source] enqueues all objects of a shard when this replica starts leading it, so that no earlier change is missed. If the
// controller has its own predicates, also pass them to the source, with [WithPredicates]. A new replica leads shards only when its
// controllers have synced their caches.
//
// [Sharding.Predicate] keeps events of other replicas' objects out of the queue. Use it only for the objects that the controller is For.
// Objects that it Owns or Watches have other names; for these, the reconciler drops the requests.
//
// # The manager's election
//
// All replicas must run the controller. Disable the manager's leader election, or one replica does everything. If other controllers need
// that election, set this controller's NeedLeaderElection to false, and add [Sharding.Unelected] instead:
//
//	err = mgr.Add(sharding.Unelected())
//
// # What is not guaranteed
//
// A deletion during a handover can be missed: use finalizers for cleanup. Each shard counts its own epochs, so one shard's leader does not
// fence another's: see https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md#what-is-not-fenced.
//
// A shard's next leader starts with a cache that may lack the last leader's writes, and so may create a child object twice. Give such
// objects fixed names: see https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#warm-followers.
package shardctrl
