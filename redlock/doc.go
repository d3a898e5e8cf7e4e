// Package redlock implements distributed leases on one Redis, or on a majority of independent ones
// (Redlock).
//
// Most programs need ten names:
//
//   - [NewSingle] or [NewRedlock] makes a Manager from your clients and a [Config].
//   - [Manager.Do] runs a function under a lease, and renews and releases the lease for you. [WithMaxWait] limits its wait.
//   - [Manager.NewLock] makes a handle to do that yourself, with [Lock.TryLock], [Lock.Context] and [Lock.Unlock].
//   - [WithAutoRenew] keeps the lease, and [WithQuorumFencing] numbers it, so that a database can refuse a former holder.
//
// For a leader, a cron job or a controller, begin with the packages election, cronjob or redlockctrl. Package connect makes a
// Manager from an address. The guide is https://github.com/ndyakov/go-redlock/blob/main/docs/locks.md.
//
// # A lease
//
// A lease is a key with a TTL and a random token as its value. The client that sets the key holds the lease until it
// releases it or the TTL ends. The SET succeeds only if the key is free:
//
//	manager, err := redlock.NewSingle(rdb, redlock.Config{Expiry: 10 * time.Second})
//	...
//	lock := manager.NewLock("orders:{42}:lock",
//		redlock.WithAutoRenew(3*time.Second),
//		redlock.WithQuorumFencing("orders:{42}:fence"))
//	if err := lock.TryLock(ctx); err != nil {
//		return err // another client has it, or Redis did not answer: see Errors
//	}
//	defer lock.Unlock(context.Background())
//	return work(ctx, lock.FencingToken())
//
// # The life of a lease
//
// Acquire: [Lock.TryLock] sends SET key token NX PX ttl to all nodes at once. The lease is held if a majority grants it
// and TTL - elapsed - drift is positive; [Lock.ValidUntil] returns the end of this time. Otherwise the commands are undone
// on every node in the background. [Lock.Lock] also waits for the lease. The release wakes it.
//
// Hold: [Lock.Extend] and [WithAutoRenew] renew the lease. If too few nodes answer, automatic renewal tries again while the
// lease is valid.
//
// Lose: when a majority no longer has the lease, or its validity ends, [Lock.Lost] is closed, [Lock.Context] is cancelled and
// [Lock.Held] returns false. The validity ends before the first key can expire in Redis, so the holder learns of a loss before
// another client can acquire the lease.
//
// Release: [Lock.Unlock] deletes the key if it still has the token, and wakes waiting clients.
//
// # Errors
//
// Compare errors with errors.Is. A [*QuorumError] has the error of each node.
//
//   - [ErrNotAcquired]: if [QuorumError.Contended] is true, another client holds the lease, so skip the work or wait with [Lock.Lock].
//     Otherwise too few nodes answered, or they refused. Report that, because nobody may be doing the work.
//   - [ErrLockLost]: the lease has ended, and another client may have it. Stop the work. Whichever call finds that Redis no longer has
//     the lease, the lease ends at once.
//   - [ErrInconclusive]: too few nodes answered to tell. Try again while [Lock.Held] is true.
//   - [ErrNotHeld], [ErrAlreadyHeld] and [ErrBusy]: this handle holds no lease, holds one already, or is acquiring one. Use a handle
//     for each piece of work. Locks are not reentrant, so Do inside Do for the same key returns ErrAlreadyHeld too.
//   - [ErrClosed]: the Manager is closed.
//
// [Lock.Unlock] can return an error although it has released the lease: a majority has confirmed, but another node has failed.
// That node is released in the background, and its key expires in any case. Only ErrLockLost and ErrInconclusive from Unlock mean that
// another client may have held the lease before your work was done.
//
// # Which mode
//
// [NewSingle] is for one Redis: a server, Sentinel, or a Cluster. [NewRedlock] is for an odd number of Redis servers, at least
// three, that fail independently. It works while a majority of them does. [WithQuorumFencing] issues fencing tokens in both.
// In both modes, a lease without fencing token and metadata is stored as other Redlock clients store it, and excludes them.
//
// # What is not guaranteed
//
// A process that is paused after it has checked its lease may write after another client has acquired it. No lock service
// can prevent that. The protected resource can: it remembers the highest fencing token and refuses lower ones, in one atomic
// step:
//
//	UPDATE orders SET state = $1, last_fence = $2 WHERE id = $3 AND last_fence <= $2
//
// Without this check, there is one holder at a time only if no pause between the check and the write exceeds the remaining
// validity, clocks run at the same speed within DriftFactor, and the nodes keep what they have acknowledged. A node that
// restarts without its data, or fails over to a replica without the last writes, may grant a lease twice. If it lost a
// counter, it may issue old tokens again, unless [WithFenceFloor] is set. Config.RestartGuard delays the votes of restarted
// nodes until the leases that they may have forgotten have ended. [Manager.Verify] reports nodes that are not set up to keep
// their data, or are not independent. [WithLockDelay] makes such a loss a pause, with Config.Volatile, Config.AddressTTL
// or Config.ReplicaAcks.
package redlock
