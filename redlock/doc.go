// Package redlock implements distributed locks as leases on one Redis, or on a majority of independent servers (Redlock).
//
// Most programs need only [NewSingle] or [NewRedlock], and [Manager.Do] with [WithMaxWait] and
// [WithQuorumFencing]. To hold a lease across functions, add [Manager.NewLock], [WithAutoRenew],
// [Lock.TryLock], [Lock.Context] and [Lock.Unlock].
//
// A lease is a key with a TTL and a random token as its value. The client that creates the key holds the lease until it is released or
// expires:
//
//	manager, err := redlock.NewSingle(rdb, redlock.Config{Expiry: 10 * time.Second})
//	...
//	lock := manager.NewLock("orders:{42}:lock",
//		redlock.WithAutoRenew(3*time.Second),
//		redlock.WithQuorumFencing("orders:{42}:fence"))
//	if err := lock.TryLock(ctx); err != nil {
//		return err // another client holds it, or Redis did not respond: see Errors
//	}
//	defer lock.Unlock(context.Background())
//	return work(ctx, lock.FencingToken())
//
// [Lock.TryLock] gives up after a few attempts, and [Lock.Lock] waits. [Manager.Do] waits, runs a function, and renews and releases the
// lease for you. [WithMaxWait] limits the wait.
//
// A lease is lost when a majority of the nodes no longer has it, or at [Lock.ValidUntil]. [Lock.Lost] is then closed, [Lock.Context] is
// cancelled, and [Lock.Held] returns false. ValidUntil is earlier than any key can expire in Redis, so the holder learns of an expiry
// before another client can acquire the lease.
//
// The guide is https://github.com/ndyakov/go-redlock/blob/main/docs/locks.md. Package connect creates a Manager from an address. For
// leader election, cron jobs or controllers, see the packages election, cronjob and redlockctrl.
//
// # Which mode
//
// [NewSingle] is for one Redis: a server, Sentinel, or a Cluster. [NewRedlock] is for an odd number of servers, at least three, that fail
// independently. It works while a majority is available. In both modes, [WithQuorumFencing] issues fencing tokens. A lease without a
// fencing token or metadata is stored in the same format as other Redlock clients use, and excludes them.
//
// # Errors
//
// Compare errors with errors.Is. A [*QuorumError] has each node's error.
//
//   - [ErrNotAcquired]: if [QuorumError.Contended] is true, another client holds the lease, so skip the work or wait. Otherwise too few
//     nodes responded, or they rejected the command. Report that, because the work may not be running anywhere.
//   - [ErrLockLost]: another client may hold the lease, so stop the work. A lease ends as soon as any call finds it missing from Redis.
//   - [ErrInconclusive]: too few nodes responded. Retry while [Lock.Held] is true.
//   - [ErrNotHeld], [ErrAlreadyHeld] and [ErrBusy]: this Lock holds no lease, already holds one, or is acquiring one. Use a separate
//     Lock for each piece of work. Locks are not reentrant, so a nested Do for the same key also returns ErrAlreadyHeld.
//   - [ErrClosed]: the Manager is closed.
//
// [Lock.Unlock] returns an error if a node fails, even if a majority has released the lease. That node's key is deleted in the background,
// or expires. Only ErrLockLost and ErrInconclusive from Unlock mean that another client may have held the lease before your work was done.
//
// # What is not guaranteed
//
// A process that is paused after checking its lease may write after another client has acquired it. No lock service can prevent that.
// The protected resource can, by storing the highest fencing token and atomically rejecting lower ones:
//
//	UPDATE orders SET state = $1, last_fence = $2 WHERE id = $3 AND last_fence <= $2
//
// Without fencing, mutual exclusion holds only if no such pause lasts past ValidUntil, clock drift stays within DriftFactor, and the nodes
// keep acknowledged writes. A node that loses data may grant a lease twice and reissue old tokens: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/locks.md#limits. [WithLockDelay] turns data loss into a pause, together with
// Config.Volatile, Config.AddressTTL or Config.ReplicaAcks. [Manager.Verify] reports nodes that may lose data or are not independent.
package redlock
