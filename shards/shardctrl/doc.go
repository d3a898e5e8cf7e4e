// Package shardctrl distributes the objects of a controller-runtime controller over all replicas. Each replica reconciles the objects
// of the shards that it leads. An object belongs to the shard of its name, "namespace/name" ([shards.For]).
//
// Make a [Sharding] with [New], add it to the manager, and give the controller its predicate, its source and its reconciler:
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
// With that HealthCheck, a replica that has lost the API server hands over its shards. In a manager from package redlockctrl, give
// mgr.CheckAPIServer instead.
//
// # The three parts
//
// [Sharding.Reconciler] ensures that only one replica reconciles an object: it drops requests unless this replica leads the shard. The
// context of the reconciler has the epoch (election.EpochFrom), and ends when the shard is handed over or lost. A shard is handed over
// when the reconciliations of its objects have returned.
//
// [Sharding.Source] enqueues all objects of a shard when this replica begins to lead it, so that no earlier change is missed. If the
// controller has predicates of its own, also give them to the source, with [WithPredicates]. A new replica leads shards only when its
// controllers have filled their caches.
//
// [Sharding.Predicate] keeps events of other replicas' objects out of the queue. Use it only for the objects that the controller is For.
// Objects that it Owns or Watches have other names; for these, the reconciler drops the requests.
//
// # The election of the manager
//
// All replicas must run the controller. Turn off the leader election of the manager, or one replica does everything. If other
// controllers of the manager need its election, set NeedLeaderElection of this one to false, and add [Sharding.Unelected] instead:
//
//	err = mgr.Add(sharding.Unelected())
//
// # What is not guaranteed
//
// A deletion during a handover can be missed: use finalizers for what must be cleaned up. Each shard counts its own epochs, so the
// leader of one shard does not fence that of another: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md#what-is-not-fenced.
//
// The next leader of a shard begins with a cache that may lack the last leader's writes, and so may create a child object twice. Give
// such objects fixed names: see https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#warm-followers.
package shardctrl
