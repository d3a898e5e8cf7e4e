// Package shards distributes work over replicas: the work is divided into shards, and each shard has its own leader.
//
//	err := shards.Run(ctx, shards.Config{
//		Manager:       manager, // *redlock.Manager
//		Namespace:     "payments",
//		Name:          "settlement",
//		Shards:        64,
//		QuorumFencing: true,
//		Work: func(ctx context.Context, shard int) error {
//			epoch, _ := election.EpochFrom(ctx)
//			return settle(ctx, shard, epoch) // the accounts with shards.For(account, 64) == shard, until ctx ends
//		},
//	})
//
// Every replica runs this code with the same [Config], and is then a member of the group. [For] says which shard a key belongs to. Use
// [New] instead of [Run] if you need the [Member] itself: for its [Member.Assignment], for the liveness probe [Member.Check], or to add it
// to a controller-runtime manager. Package shardctrl shards the objects of a controller. The guide is
// https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md#shards.
//
// # Who leads which shard
//
// Every shard is an election (package election) with a lease and an epoch. Only the holder of the lease leads the shard.
//
// Members announce themselves in Redis, and each computes the same assignment from the list of members. Members' shard counts
// differ by at most one. When a member joins or leaves, the fewest possible shards move. This takes up to two RetryPeriods if Work
// returns when its context ends.
//
// A member requests the shards that are assigned to it from their leaders. A leader hands over up to 16 shards at a time: it cancels
// the context of Work, keeps the lease until Work has returned, and releases it. The next leader begins within milliseconds, with a
// higher epoch. When the context of Run ends, it hands over all its shards in this way, at once. If several members join or leave at
// the same moment, a shard can be without a leader for one RetryPeriod. If a member dies, other members lead its shards when the
// leases have expired, after a LeaseDuration at most.
//
// When a group starts, the first member waits half a RetryPeriod for others before it leads any shard. If nobody has led a shard for
// two RetryPeriods, any member may lead it unless its Work has failed there.
//
// A leader that is asked to hand over a shard (election.RequestStepDown for namespace/name/shard, or redlock step-down) treats it as
// one whose Work has failed: another member leads it next.
//
// # Work
//
// Work is called when this member begins to lead a shard. If Work
//
//   - returns after its context has ended, the shard is released. The cause of the context is election.ErrStopping, with
//     [ErrReassigned] if another member gets the shard; or election.ErrLost if another member may already lead it.
//   - returns nil early, this member keeps the shard, and calls Work again in the next term.
//   - returns an error early, the error is logged and the shard is released. Other members lead it next, if its Work has not failed
//     there too; otherwise this one tries again after a RetryPeriod. For four LeaseDurations, or longer if failures continue, this
//     member takes no shards from others, which may work well. The spread can be uneven for that long. The same applies if FenceFloor
//     fails, or if this member cannot acquire leases.
//   - does not return although its context has ended, this member keeps the shard as long as it can renew the lease. If the lease
//     is lost, other members lead the shard after two RetryPeriods, this one cannot lead it again, and Member.Check fails.
//   - panics, the panic is logged and ends the process, as in client-go.
//
// # What is not guaranteed
//
// A member that was paused may write after another one has begun to lead its shard. Only the storage can prevent that: it must
// refuse an epoch that is lower than the highest one so far. When Redis loses its data, each shard has a lock delay: see
// [redlock.WithLockDelay]. Its next epoch may then skip numbers. But until its next announcement a member does not know if others work
// with another number of shards.
//
// # Cost
//
// Each lease costs Redis about one command per RetryPeriod, and so does each member. Each reply to a member lists all members, so
// with twice the members this traffic is four times as large. A member that waits for a shard does not poll.
// Without Pub/Sub permissions (https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md#a-redis-user), members learn of requests
// and changes within one RetryPeriod.
//
// # Metrics
//
// With Config.Registerer, and while Run runs; the label name is namespace/name:
//
//	redlock_shards_owned        gauge: shards that this member leads
//	redlock_shards_wanted       gauge: shards that are assigned to it
//	redlock_shards_unled        gauge: shards without a known leader
//	redlock_shards_moves_total  counter: shards that it has handed over because they were reassigned
//	redlock_shards_stopping_seconds  gauge: how long Work has been told to stop
package shards
