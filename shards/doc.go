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
// Every replica runs this code with the same [Config], and is then a member of the group. [For] maps a key to its shard. Use [New] instead
// of [Run] if you need the [Member] itself: for its [Member.Assignment], for the liveness probe [Member.Check], or to add it to a
// controller-runtime manager. Package shardctrl shards a controller's objects. The guide is
// https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md#shards.
//
// # Who leads which shard
//
// Every shard is an election (package election) with a lease and an epoch. Only the lease holder leads the shard.
//
// Members register in Redis, and each computes the same assignment from the member list. Members' shard counts differ by at most one. When
// a member joins or leaves, the fewest possible shards move. This takes up to two RetryPeriods if Work returns when its context ends.
//
// A member requests its assigned shards from their leaders. A leader hands over up to 16 shards at a time, or all at once when Run's
// context ends: it cancels Work's context, and releases the lease when Work has returned. The next leader starts within milliseconds, with
// a higher epoch.
//
// If a member dies, others take over its shards when the leases expire, normally within a LeaseDuration. A lock delay or
// [redlock.Config.AddressTTL] makes that takeover longer.
//
// If election.RequestStepDown or redlock step-down is used on namespace/name/shard, the leader acts as if that shard's Work had failed, so
// another member leads it next.
//
// # Work
//
// Work is called when this member starts leading a shard. If Work
//
//   - returns after its context has ended, the shard is released. The context's cause is election.ErrStopping, with [ErrReassigned] if
//     another member gets the shard; or election.ErrLost if another member may already lead it.
//   - returns nil early, this member keeps the shard, and calls Work again in the next term.
//   - returns an error early, the error is logged and the shard is released. Another member leads it next, unless its Work has failed there
//     too; then this member retries after a RetryPeriod. For four LeaseDurations, or longer if failures continue, this member takes no
//     shards from others, which may be healthy, so the distribution can be uneven. The same applies if FenceFloor fails, or if this member
//     cannot acquire leases.
//   - ignores its context's cancellation, this member keeps the shard as long as it can renew the lease. If the lease is lost, other
//     members lead the shard after two RetryPeriods, this member cannot lead it again, and Member.Check fails.
//   - panics, the panic is logged and terminates the process, as in client-go.
//
// # What is not guaranteed
//
// A paused member may write after another member has taken over its shard. Only the storage can prevent that, by rejecting an epoch lower
// than the highest that it has seen.
//
// When Redis loses its data, each shard has a lock delay (see [redlock.WithLockDelay]), and its next epoch may skip numbers. Until a member
// registers again, it cannot tell whether others use a different shard count.
//
// # Cost and metrics
//
// See https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md#shard-timing-and-cost, and for the metrics that Config.Registerer
// enables while Run is active, https://github.com/ndyakov/go-redlock/blob/main/docs/operating.md#metrics.
package shards
