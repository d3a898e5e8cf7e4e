package redlock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// TryLock tries to acquire the lease, up to Config.Attempts times. Between attempts it waits for Config.RetryDelay, plus up to 50% jitter.
// If several clients try at the same moment, each may get some of the nodes, and none a majority. After such a collision TryLock makes a
// few more attempts, within milliseconds, so that one of them wins.
//
// It returns nil if the lease is held. Otherwise the error is
//   - a *QuorumError, which matches ErrNotAcquired. Contended reports whether another client holds the lease, and NodeErrors has each
//     node's error;
//   - ErrAlreadyHeld if this handle holds a lease, and ErrBusy while another goroutine is acquiring on this handle;
//   - ctx's error if ctx ended first, and ErrClosed if the Manager is closed;
//   - ErrFencingUnsupported, or an error that names the option, for invalid options.
//
// A failed TryLock leaves no key behind. Anything that cannot be undone immediately is undone in the background.
// Until then, such a key does not count as another holder for the Locks of this Manager.
//
// The algorithm is described at https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/. TryLock sends SET NX with a
// random token to all nodes at once. The lease is held if a majority grants it and TTL - elapsed - drift is positive.
func (l *Lock) TryLock(ctx context.Context) error {
	if err := l.beginAcquire(ctx); err != nil {
		return err
	}
	defer l.m.endOperation()
	called := l.reporter.now()
	if l.turn.take() != nil {
		return failed("acquire", l.key, ErrBusy)
	}
	defer l.turn.leave()
	if l.Held() {
		return failed("acquire", l.key, ErrAlreadyHeld)
	}
	l.reporter.begin(called)
	return l.reporter.refused(l.acquireWithinAttempts(ctx, l.opts.attempts))
}

// maxCollisions is how many attempts TryLock repeats because of a collision.
const maxCollisions = 5

func (l *Lock) acquireWithinAttempts(ctx context.Context, limit int) (err error) {
	for attempts, collisions := 1, backoff.Collisions(0); ; {
		if err = l.attempt(ctx, false, err); err == nil || isFinal(err) {
			return err
		}
		delay := l.m.retryDelay()
		switch {
		case attempts < limit:
			attempts++
		case collisions < maxCollisions && l.collided(ctx, err):
			delay = collisions.Next(0, l.m.cfg.RetryDelay)
		default:
			return err
		}
		if stop := l.m.sleep(ctx, delay); stop != nil {
			return interruptedError(l.key, stop, err)
		}
	}
}

// beginAcquire returns an error if an acquisition cannot work. Otherwise the caller must call m.endOperation.
func (l *Lock) beginAcquire(ctx context.Context) error {
	if l.invalid != nil {
		return l.invalid
	}
	if err := l.m.beginOperation(ctx); err != nil {
		return failed("acquire", l.key, err)
	}
	return nil
}

// attempt makes one attempt. For a waiter, a node that refuses also says how long the lease of the
// other holder lasts. The error last is that of the attempt before, or nil.
//
// A refusal by a leftover does not count, as long as Redis responds quickly enough for another try.
func (l *Lock) attempt(ctx context.Context, isWaiter bool, last error) error {
	repeatFor := min(l.timeout(), l.acquisitionTime())
	if isWaiter && isTie(last) { // A tie that lasts is no collision, and a waiter polls anyway.
		repeatFor = 0
	}
	vote := func() error { return l.acquireOnce(ctx, isWaiter, last) }
	err := l.m.repeatTies(ctx, repeatFor, vote)
	if !isRefusedByLeftover(err) {
		return err
	}
	end := time.Now().Add(l.m.cfg.OperationTimeout)
	for repeats := backoff.Collisions(0); isRefusedByLeftover(err) && repeats < maxCollisions && time.Now().Before(end); {
		if stop := l.m.sleep(ctx, repeats.Next(0, l.m.cfg.RetryDelay)); stop != nil {
			return interruptedError(l.key, stop, err)
		}
		last = err
		err = l.m.repeatTies(ctx, repeatFor, vote)
	}
	return err
}

// acquireOnce asks the nodes for the lease, with a new token.
func (l *Lock) acquireOnce(ctx context.Context, askTTL bool, last error) error {
	if stop := l.m.checkReady(ctx); stop != nil {
		return interruptedError(l.key, stop, last)
	}
	floor, err := l.fenceFloor(ctx)
	if err != nil {
		return err
	}
	if err := l.opts.witness.admit(ctx); err != nil {
		return interruptedError(l.key, err, last)
	}
	defer l.opts.witness.leave()
	floor = max(floor, l.m.clockFloor())
	m, valid := l.m, l.m.Validity(l.opts.expiry)
	// The validity counts from before the first command is sent.
	t := &term{l: l, lease: newLease(l, len(m.peers)), from: boottime.Now()}
	a := l.sendAcquisition(ctx, t, floor, askTTL)
	v, err := a.collect(ctx, l.acquisitionTime())
	if err == nil && v.Verdict() == quorum.Granted && l.byAgreement() {
		v, err = l.agree(ctx, a)
	}
	if err == nil {
		err = m.checkReady(ctx)
	}
	if err != nil {
		m.abandon(ctx, t.lease, l.timeout())
		return interruptedError(l.key, err, last)
	}
	if v.Verdict() == quorum.Granted && l.hold(t, valid) {
		l.opts.witness.recordToken(t.fence)
		if log := m.cfg.Logger.V(1); log.Enabled() {
			log.Info("Lease acquired", "key", l.key, "fencingToken", t.fence, "validity", valid)
		}
		return nil
	}
	if !a.votes.mayBeHeld() {
		t.lease.suppressNotice()
	}
	failure := l.rollBack(ctx, a, v)
	a.addDelay(failure)
	return failure
}

// acquisitionTime returns how long an acquisition may take, however slow Redis is. A renewal that is as slow must fit within the
// RenewDeadline: otherwise the work would begin, and have no time to stop. It must also fit within two thirds of the TTL, because
// redlock run stops its command then, whatever the deadline is.
func (l *Lock) acquisitionTime() time.Duration {
	valid := l.m.Validity(l.opts.expiry)
	if l.opts.witness == nil {
		return valid
	}
	deadline := min(cmp.Or(l.opts.renewDeadline, valid), l.opts.expiry/3*2)
	return min(valid, max(deadline/2, 2*l.m.cfg.OperationTimeout))
}

// rollBack undoes a lease that a majority did not grant, or not in time, and returns why. It waits for
// the release on nodes that have answered and may have the key, because the result may correct their first answer.
func (l *Lock) rollBack(ctx context.Context, attempt *acquisition, v *votes) *QuorumError {
	ls, late := attempt.t.lease, v.Verdict() == quorum.Granted
	checkType := l.opts.bare() && (!l.m.leaseKeys.has(l.key) || v.HeldFor() == MaxTTL)
	if checkType {
		ls.ignoreRefusals() // A refused SET NX does not tell whether the key has another type.
	}
	awaited := make(map[int]bool)
	for i, n := range v.Nodes {
		if n.Answered && ls.mayExist(i) {
			awaited[i] = true
		}
	}
	if v.Verdict() == quorum.Unknown {
		l.m.recordLeftover(ls)
	}
	undone := l.m.undo(ctx, ls, l.timeout())
	if len(awaited) > 0 {
		_ = undone.collect(ctx, undone.timeout, func(a answer) bool {
			if awaited[a.node] {
				delete(awaited, a.node)
				v.correct(a, attempt.whyRefusedOwn(a.node), attempt.grants[a.node].mayBeOwnKey)
			}
			return len(awaited) == 0
		})
	}
	attempt.checkRefusals(ctx, v)
	failure := v.error("acquire", l.key, ErrNotAcquired)
	failure.late = late
	if checkType && failure.Contended() && len(failure.NodeErrors) == 0 && len(awaited) == 0 {
		l.m.leaseKeys.add(l.key)
	}
	return failure
}

// leaseKeys has keys that were seen to hold leases, and no value of another type. It forgets them when there are many. It is safe for
// concurrent use.
type leaseKeys struct {
	mu   sync.Mutex
	keys map[string]struct{}
}

const maxLeaseKeys = 1000

func (k *leaseKeys) has(key string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, ok := k.keys[key]
	return ok
}

func (k *leaseKeys) add(key string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.keys == nil || len(k.keys) >= maxLeaseKeys {
		k.keys = make(map[string]struct{})
	}
	k.keys[key] = struct{}{}
}

// fenceFloor returns the number that the next fencing token must exceed: that of WithFenceFloor, or the latest token of
// this Lock if it is higher.
func (l *Lock) fenceFloor(ctx context.Context) (uint64, error) {
	last := l.opts.witness.recordToken(l.FencingToken())
	if l.opts.fenceFloor == nil {
		return last, nil
	}
	bounded, cancel := context.WithTimeout(ctx, l.opts.expiry) // Other Locks may be waiting behind this one.
	defer cancel()
	floor, err := l.opts.fenceFloor(bounded)
	if isContextError(err) && ctx.Err() == nil { // The error is not wrapped: callers would take it for the end of their own context.
		err = fmt.Errorf("no result within %v, the TTL of the lease: %v", l.opts.expiry, err)
	}
	if err != nil {
		return 0, failed("acquire", l.key, fmt.Errorf("reading the fence floor: %w", err))
	}
	return max(floor, last), nil
}

// clockFloor returns the number that the next fencing token must exceed because of Config.Volatile.
func (m *Manager) clockFloor() uint64 {
	if !m.cfg.Volatile {
		return 0
	}
	return uint64(max(time.Now().UnixMicro(), 0))
}

func isContextError(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// isFinal reports whether every further attempt would fail in the same way.
func isFinal(err error) bool {
	var q *QuorumError
	if !errors.As(err, &q) || isContextError(err) {
		return true // The error comes from ctx, the Manager, or the function of WithFenceFloor.
	}
	bad := 0
	for _, e := range q.NodeErrors {
		if transport.IsPermanent(e) {
			bad++
		}
	}
	return bad > 0 && bad >= q.Required
}

// collided reports whether err means that contenders have split the nodes that work, so that nobody has the lease. A node that
// refuses does not tell whether the lease there is that of the holder or of a contender.
func (l *Lock) collided(ctx context.Context, err error) bool {
	var q *QuorumError
	if l.m.Mode() == ModeSingle || !errors.As(err, &q) || q.delay > 0 || !q.Contended() && (!q.isSplit() || q.hasSilentNode()) {
		return false
	}
	readings, err := l.m.readOnce(ctx, l.key, nil, prepareRead(l.key)) // A tie shows no holder.
	if err != nil {
		return true
	}
	_, held := readings.holder()
	return !held
}

// interruptedError reports that ctx or the Manager ended, and why the last attempt before that failed.
func interruptedError(key string, stop, last error) error {
	if last == nil {
		return failed("acquire", key, stop)
	}
	if errors.Is(stop, ErrClosed) { // last is not wrapped, because callers that look for ErrNotAcquired would try again.
		return fmt.Errorf("redlock: acquire %q: %w; before that: %v", key, stop, last)
	}
	return fmt.Errorf("redlock: acquire %q: %w; before that: %w", key, stop, last)
}

// retryDelay returns the time until the next attempt. It is random so that contenders that collided do not collide
// again.
func (m *Manager) retryDelay() time.Duration { return backoff.Jittered(m.cfg.RetryDelay) }

// sleep waits for d. It returns the error of ctx if ctx ends first, and ErrClosed if the Manager is closed first.
func (m *Manager) sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-m.ctx.Done():
		return ErrClosed
	}
}
