package redlock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Lock acquires the lease, and waits until ctx ends if another holder has it. It does not poll: the release wakes it,
// or the end of the holder's TTL. It tries at least once per TTL of this Lock, and once a minute, because the TTL that
// it knows may be out of date. Where it cannot subscribe to releases (an ACL, a Ring), or while too few nodes answer,
// it tries every Config.RetryDelay.
//
// Of all Locks of one Manager that wait for one key, only the first sends commands. They acquire the lease in the order
// in which they came.
//
// Lock returns nil if the lease is held. If ctx ends, the error wraps that of ctx and that of the last attempt. It
// returns ErrClosed if the Manager is closed. Errors that waiting cannot fix are returned at once. Only a
// refused password is retried first, for the TTL of this Lock, because it may be changing.
func (l *Lock) Lock(ctx context.Context) error {
	if err := l.beginAcquire(ctx); err != nil {
		return err
	}
	defer l.m.endOperation()
	called := l.reporter.now()
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return failed("acquire", l.key, ctx.Err())
	case <-l.m.ctx.Done():
		return failed("acquire", l.key, ErrClosed)
	}
	if l.Held() {
		return failed("acquire", l.key, ErrAlreadyHeld)
	}
	l.reporter.begin(called)
	return l.reporter.refused(l.acquireInTurn(ctx))
}

// acquireInTurn waits until all earlier Locks have left the queue, and acquires the lease.
func (l *Lock) acquireInTurn(ctx context.Context) error {
	w := l.m.queues.join(l.key)
	defer l.m.queues.leave(w)
	if w.ready != alreadyReady {
		l.reporter.waiting()
	}
	select { // thousands of goroutines may wait here, and a larger frame would double their stacks
	case <-w.ready:
	case <-ctx.Done():
		return interruptedError(l.key, ctx.Err(), errInQueue)
	case <-l.m.ctx.Done():
		return failed("acquire", l.key, ErrClosed)
	}
	return l.acquireAsFirst(ctx, w.queue)
}

// errInQueue explains why a Lock made no attempt.
var errInQueue = fmt.Errorf("%w: earlier Locks of this process still wait for it", ErrNotAcquired)

// maxCheckInterval is the longest time between two attempts to acquire a lease that another holder has.
const maxCheckInterval = time.Minute

// maxQuickCollisions is how many attempts in a row Lock repeats soon because of collisions.
const maxQuickCollisions = 10

// acquireAsFirst acquires the lease for the first of the queue. It continues with the Watch and the heldUntil that the
// previous first waiter has left in the queue.
func (l *Lock) acquireAsFirst(ctx context.Context, q *queue) error {
	var refusedSince time.Time
	var err error
	for collisions := backoff.Collisions(0); ; {
		if q.watch != nil && !q.heldUntil.IsZero() {
			wait := min(time.Until(q.heldUntil), l.opts.expiry, maxCheckInterval)
			q.heldUntil = time.Time{}
			if stop := q.watch.Wait(ctx, max(wait, 0)); stop != nil {
				return interruptedError(l.key, stop, err)
			}
		}
		if err = l.acquireOnce(ctx, q.watch != nil, err); err == nil {
			q.setHeld(l.ValidUntil())
			return nil
		}
		if isFinal(err) || l.passwordRefusedTooLong(err, &refusedSince) {
			return err
		}
		l.reporter.waiting()
		var failure *QuorumError
		errors.As(err, &failure)
		var stop error
		switch {
		case q.watch == nil: // from now on no release is missed
			q.watch, q.heldUntil = l.m.Watch(l.key), time.Time{}
			q.watch.waitSubscribed(ctx)
			continue
		case (failure.Contended() || collisions < maxCollisions) && l.collided(ctx, err):
			if delay := collisions.Next(0, l.m.cfg.RetryDelay); collisions <= maxQuickCollisions {
				stop = l.m.sleep(ctx, delay)
			} else { // the contenders have died, and their keys stay until they expire
				delay = min(l.m.cfg.RetryDelay, maxCheckInterval) << min(collisions-maxQuickCollisions, 10)
				q.heldUntil = time.Now().Add(min(delay, failure.heldFor))
			}
		case failure.Contended():
			collisions = 0
			wait := min(failure.heldFor, l.opts.expiry, maxCheckInterval)
			if ot := l.m.cfg.OperationTimeout; l.m.cfg.RestartGuard && failure.heldFor > l.opts.expiry-ot {
				wait = min(wait, ot) // the key may be of an attempt that the guard ends, which publishes no release
			}
			q.heldUntil = time.Now().Add(wait)
		default:
			stop = l.m.sleep(ctx, l.m.retryDelay())
		}
		if stop != nil {
			return interruptedError(l.key, stop, err)
		}
	}
}

// passwordRefusedTooLong reports whether so many nodes have refused the password, for the TTL of the Lock, that nothing
// can be acquired. Before that the password may just be changing.
func (l *Lock) passwordRefusedTooLong(err error, since *time.Time) bool {
	var q *QuorumError
	refused := 0
	if errors.As(err, &q) {
		for _, e := range q.NodeErrors {
			if transport.IsUnauthenticated(e) {
				refused++
			}
		}
	}
	if refused == 0 || refused <= len(l.m.peers)-l.m.Quorum() {
		*since = time.Time{}
		return false
	}
	if since.IsZero() {
		*since = time.Now()
	}
	return time.Since(*since) >= l.opts.expiry
}

// queues has a queue for each key for which Locks of a Manager wait. It is safe for concurrent use.
type queues struct {
	mu    sync.Mutex
	byKey map[string]*queue
}

// queue is the list of the Locks that wait for one key, in the order in which they came. The fields that queues.mu does
// not guard belong to the first of them.
type queue struct {
	key   string
	head  *waiter // guarded by queues.mu
	tail  *waiter // guarded by queues.mu
	watch *Watch  // nil until the first has to wait

	heldUntil time.Time // another holder has the lease until then, unless it releases it
}

// waiter is a Lock in a queue.
type waiter struct {
	queue      *queue
	prev, next *waiter
	ready      chan struct{} // closed when the waiter is the first
}

// join appends a waiter to the queue for key.
func (qs *queues) join(key string) *waiter {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if qs.byKey == nil {
		qs.byKey = make(map[string]*queue)
	}
	q := qs.byKey[key]
	if q == nil {
		q = &queue{key: key}
		qs.byKey[key] = q
	}
	w := &waiter{queue: q, prev: q.tail}
	if q.tail == nil {
		q.head, w.ready = w, alreadyReady
	} else {
		q.tail.next, w.ready = w, make(chan struct{})
	}
	q.tail = w
	return w
}

// alreadyReady is the channel of a waiter that finds the queue empty.
var alreadyReady = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// leave removes w from its queue. If w was the first, the next one becomes the first. The last one closes the Watch.
func (qs *queues) leave(w *waiter) {
	q := w.queue
	qs.mu.Lock()
	wasFirst := q.head == w
	if wasFirst {
		q.head = w.next
	} else {
		w.prev.next = w.next
	}
	if w.next == nil {
		q.tail = w.prev
	} else {
		w.next.prev = w.prev
	}
	if wasFirst && q.head != nil {
		close(q.head.ready)
	}
	empty := q.head == nil
	if empty {
		delete(qs.byKey, q.key)
	}
	qs.mu.Unlock()
	if empty && q.watch != nil {
		q.watch.Close()
	}
}

// setHeld tells the next waiter that the lease is held, and until when at the latest.
func (q *queue) setHeld(until time.Time) {
	q.heldUntil = until
	if q.watch != nil {
		q.watch.resetRaces()
	}
}
