package redlock

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
	"github.com/ndyakov/go-redlock/redlock/internal/witness"
)

// WithLockDelay blocks a lease that has disappeared from Redis, like the lock-delay in Chubby and Consul. After a deletion, an eviction, or
// a Redis restart or failover, the holder may still be working. So no client can acquire the lease until it would have expired, or until
// that holder calls Unlock. Meanwhile Lock waits, and TryLock fails: see DelayOf.
//
// Call Unlock even after a loss, once the work has stopped. A lease that could not be renewed is not released until Unlock or the end of
// its TTL. Elections use this option.
//
// All contenders need the option, each with one Witness for all its Locks. A delay lasts for one TTL, so Extend renews for the Lock's TTL
// at most. See Config.Volatile for a Redis that may lose everything while no Witness is left.
//
// It keeps two more keys in Redis: for the Lock "x" they are "x:term", which is never deleted, and "x:timer". The suffix ":lease" is
// dropped first, so the Locks "x" and "x:lease" share these keys, and block each other. Do not use "x:term", "x:timer" or "x:history" for
// anything else. On a Cluster the key needs a hash tag.
func WithLockDelay(w *Witness) LockOption {
	return func(o *lockOptions) { o.witness = w }
}

// DelayOf returns the remaining time of the lock delay that blocked an acquisition, and 0 for other errors. The delay may end early with a
// release notification.
func DelayOf(err error) time.Duration {
	if q := (*QuorumError)(nil); errors.As(err, &q) {
		return q.delay
	}
	return 0
}

// TryLockAfterDelay is like TryLock, but waits for a lock delay to end. Use it for a job that may be skipped only if another process runs
// it.
func (l *Lock) TryLockAfterDelay(ctx context.Context) error {
	err := l.TryLock(ctx)
	if DelayOf(err) == 0 {
		return err
	}
	w := l.m.Watch(l.key)
	defer w.Close()
	for end := time.Now().Add(DelayOf(err) + l.opts.expiry); DelayOf(err) > 0 && time.Now().Before(end); err = l.TryLock(ctx) {
		if stop := w.Wait(ctx, DelayOf(err)); stop != nil {
			return interruptedError(l.key, stop, err)
		}
	}
	return err
}

// addDelay completes the error of an acquisition if lock delays, and nodes that failed, leave no majority.
func (a *acquisition) addDelay(q *QuorumError) {
	blocked, first := len(q.NodeErrors), grant{}
	for i, n := range a.votes.Nodes {
		if !n.Denied || n.Err != nil || a.grants[i].delayed == "" {
			continue
		}
		if blocked++; first.ttl == 0 || a.grants[i].ttl < first.ttl {
			first = a.grants[i]
		}
	}
	if blocked >= q.Required {
		q.delay, q.delayed = first.ttl, first.delayed
		if margin := a.m.cfg.addressMargin(); margin > 0 {
			q.delayed += fmt.Sprintf(" (the AddressTTL adds %v, also to a lease that has expired)", margin)
		}
	}
}

// prepareDelayed makes c a call of the script with the lock delay of l.
func (l *lease) prepareDelayed(c *transport.Command, script *wire.Script, args ...wire.Arg) {
	l.witness.prepare(c, script, l.lock.opts.expiry, l.entry.String(), l.exchange, args...)
}

// prepareRenewal makes c the renewal of l for a TTL of ms. With a lock delay it sets the timer as well.
func (l *lease) prepareRenewal(c *transport.Command, ms wire.Arg, timer time.Duration) {
	if term := l.exchange.request().Copy; term != nil {
		l.witness.prepare(c, wire.RenewCopy, l.lock.opts.expiry, "", l.exchange, l.tokenArg, ms, term.Epoch)
		return
	}
	c.Replicated = true
	if !l.witness.mayRecord(c.Node) {
		c.CallScript(wire.Renew, []wire.Arg{l.lock.keyArg}, l.tokenArg, ms)
		return
	}
	keys, timerMS := []wire.Arg{l.lock.keyArg, l.witness.keys[wire.TimerKey]}, wire.Milliseconds(wire.TimerKeep+timer)
	c.CallScript(wire.Renew, keys, l.tokenArg, ms, timerMS)
	c.Again = l.renewWithoutTimer
}

// renewWithoutTimer repeats a renewal that has failed because of the timer's key.
func (l *lease) renewWithoutTimer(c *transport.Command, _ wire.Reply, err error) bool {
	if err == nil {
		return false
	}
	if !transport.IsSlotMoving(err) && !l.witness.recordForbidden(c.Node, witness.WithRecord, err) {
		return false
	}
	c.Again = nil
	c.CallScript(wire.Renew, []wire.Arg{l.lock.keyArg}, c.ScriptArgs()[:2]...)
	return true
}

// endDelays ends the lock delays that the release u of t has found. While t would still be valid, no other term can be, so they
// wait for t alone. A command that arrives late does no harm: it names one delay by its nonce.
func (l *Lock) endDelays(ctx context.Context, t *term, u *undoPhase) {
	if t.lease.witness == nil {
		return
	}
	nonces := u.delaysToEnd()
	l.mu.Lock()
	valid := t.until.After(boottime.Now())
	l.mu.Unlock()
	if !valid || len(nonces) == 0 {
		return
	}
	ph := new(phase)
	ph.init(l.m, l.timeout())
	ph.outstanding = len(nonces)
	for node, nonce := range nonces {
		c := ph.command(ctx, node, ph)
		c.Urgent, c.Retryable = true, true
		t.lease.witness.prepare(c, wire.Release, l.opts.expiry, "", l.exchange, nonce, l.channelArg)
		l.m.peers[node].Submit(c)
	}
	// The answers do not matter, because a delay also ends by itself.
	_ = ph.collect(context.Background(), ph.timeout, func(answer) bool { return false })
}

// delaysToEnd returns the nonces of the delays, by node. If only a minority is delayed, the next term may have begun, and a node
// that did not have this lease may wait for that one.
func (u *undoPhase) delaysToEnd() map[int]string {
	u.nodesMu.Lock()
	defer u.nodesMu.Unlock()
	nonces, others := make(map[int]string), 0
	for i, n := range u.nodes {
		if n.nonce != "" {
			nonces[i] = n.nonce
		} else {
			others++
		}
	}
	if others >= u.m.Quorum() {
		maps.DeleteFunc(nonces, func(i int, _ string) bool { return u.nodes[i].result != keyDeleted })
	}
	return nonces
}
