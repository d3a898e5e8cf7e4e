package redlock

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/outage"
)

// Lock acquires the lease. If another holder has it, Lock waits until ctx ends, or for as long as [WithMaxWait] allows. It wakes when the
// lease is released or expires. Other libraries do not announce a release, so without [WithLockDelay] it also reads the key's TTL about
// once a second. It tries at least once per TTL of this Lock, and once a minute. Where it cannot subscribe to releases (an ACL, a Ring), or
// while too few nodes respond, it retries every Config.RetryDelay. After 5s of an outage it logs a warning: see Config.Logger.
//
// If several Locks of one Manager wait for the same key, only the first sends commands. They acquire the lease in arrival order.
//
// Lock returns nil if the lease is held. If ctx ends, the error wraps ctx's error and the *QuorumError of the last attempt for this key. It
// returns ErrClosed if the Manager is closed, and ErrAlreadyHeld inside a [Manager.Do] for the same key. Errors that waiting cannot fix are
// returned immediately. Only a rejected password is retried first, for the TTL of this Lock, because a password rotation may be in
// progress.
func (l *Lock) Lock(ctx context.Context) error {
	if err := l.beginAcquire(ctx); err != nil {
		return err
	}
	defer l.m.endOperation()
	if l.isNestedIn(ctx) {
		return failed("acquire", l.key, errNested)
	}
	w := wait{l: l, ctx: ctx, limited: ctx}
	if l.opts.limitsWait {
		var cancel context.CancelFunc
		w.limited, cancel = context.WithTimeout(ctx, l.opts.maxWait)
		defer cancel()
	}
	called := l.reporter.now()
	if err := w.takeTurn(); err != nil {
		return failed("acquire", l.key, err)
	}
	defer l.turn.leave()
	if l.Held() {
		return failed("acquire", l.key, ErrAlreadyHeld)
	}
	l.reporter.begin(called)
	err := w.acquireInTurn()
	if err == errWaitOver {
		err = l.acquireWithinAttempts(ctx, 1)
	}
	return l.reporter.refused(err)
}

// wait is one call of Lock.Lock.
type wait struct {
	l   *Lock
	ctx context.Context

	// limited also ends after WithMaxWait. It ends the pauses but no attempt, so that the caller learns what Redis has answered.
	limited context.Context
}

// errWaitOver means that WithMaxWait has ended a pause. One last attempt follows, outside the queue.
var errWaitOver = errors.New("the wait is over")

// isOver reports whether WithMaxWait has ended the wait, while the caller still wants an answer.
func (w wait) isOver() bool { return w.limited.Err() != nil && w.ctx.Err() == nil }

// interrupted returns the error for a pause that has ended with stop. The error last is that of the last attempt, or nil.
func (w wait) interrupted(stop, last error) error {
	if w.isOver() && !errors.Is(stop, ErrClosed) {
		return errWaitOver
	}
	return interruptedError(w.l.key, stop, last)
}

// takeTurn waits until no other goroutine acquires on the handle.
func (w wait) takeTurn() error {
	for left := w.l.turn.take(); left != nil; left = w.l.turn.take() {
		select {
		case <-left:
		case <-w.limited.Done():
			if w.isOver() {
				return ErrBusy
			}
			return w.ctx.Err()
		case <-w.l.m.ctx.Done():
			return ErrClosed
		}
	}
	return nil
}

// acquireInTurn waits until all earlier Locks have left the queue, and acquires the lease.
func (w wait) acquireInTurn() error {
	if w.isOver() {
		return errWaitOver
	}
	l := w.l
	place := l.m.queues.join(l.key)
	defer l.m.queues.leave(place)
	if place.ready != alreadyReady {
		l.reporter.waiting()
	}
	select { // Thousands of goroutines may wait here, and a larger frame would double their stacks.
	case <-place.ready:
	case <-w.limited.Done():
		return w.interrupted(w.limited.Err(), cmp.Or(place.queue.lastFailure(), errInQueue))
	case <-l.m.ctx.Done():
		return failed("acquire", l.key, ErrClosed)
	}
	return w.acquireAsFirst(place.queue)
}

// maxQuickCollisions is how many attempts in a row Lock repeats soon because of collisions.
const maxQuickCollisions = 10

// acquireAsFirst acquires the lease for the first of the queue. It continues with the Watch and the heldUntil that the
// previous first waiter has left in the queue.
func (w wait) acquireAsFirst(q *queue) error {
	l, began, err := w.l, time.Now(), q.lastFailure()
	var refusals outage.Streak
	for collisions := backoff.Collisions(0); ; {
		if stop := w.awaitRelease(q); stop != nil {
			return w.interrupted(stop, err)
		}
		if err = l.attempt(w.ctx, q.watch != nil, err); err == nil {
			q.setHeld(l)
			return nil
		}
		var failure *QuorumError
		if isFinal(err) || !errors.As(err, &failure) {
			return err
		}
		l.warnOfOutage(failure, q.recordFailure(failure))
		if w.isOver() || l.passwordRefusedTooLong(failure, &refusals) {
			return err
		}
		l.warnOfNesting(began)
		l.reporter.waiting()
		if stop := w.prepareNextAttempt(q, failure, &collisions); stop != nil {
			return w.interrupted(stop, err)
		}
	}
}

// prepareNextAttempt sleeps until the next attempt is due, or leaves in q.heldUntil how long to wait for a release.
func (w wait) prepareNextAttempt(q *queue, failure *QuorumError, collisions *backoff.Collisions) (stop error) {
	l, cfg := w.l, &w.l.m.cfg
	switch {
	case q.watch == nil: // From now on no release is missed.
		q.watch, q.heldUntil = l.m.Watch(l.key), time.Time{}
		q.watch.waitSubscribed(w.limited)
	case (failure.Contended() || *collisions < maxCollisions) && l.collided(w.ctx, failure):
		delay := collisions.Next(0, cfg.RetryDelay)
		if *collisions <= maxQuickCollisions {
			return l.m.sleep(w.limited, delay)
		}
		// The contenders have died, and their keys stay until they expire.
		delay = min(cfg.RetryDelay, maxCheckInterval) << min(*collisions-maxQuickCollisions, 10)
		q.heldUntil = time.Now().Add(min(delay, failure.heldFor))
	case failure.Contended():
		*collisions = 0
		pause := min(failure.heldFor, maxCheckInterval)
		if cfg.RestartGuard && failure.heldFor > l.opts.expiry-cfg.OperationTimeout {
			pause = min(pause, cfg.OperationTimeout) // The key may belong to an attempt that the guard ends without a notice.
		}
		q.heldUntil = time.Now().Add(pause)
	default:
		return l.m.sleep(w.limited, l.m.retryDelay())
	}
	return nil
}

const (
	// maxCheckInterval is the longest time between two attempts to acquire a lease that another holder has.
	maxCheckInterval = time.Minute

	// minLookInterval is the shortest time between two looks at a key that another library may delete without a notice.
	minLookInterval = 800 * time.Millisecond
)

// awaitRelease waits for the notice of a release, until q.heldUntil at most, and meanwhile looks whether the key is gone. It does not
// look at a lease with a lock delay, because all contenders for that one send notices.
func (w wait) awaitRelease(q *queue) (stop error) {
	if q.watch == nil || q.heldUntil.IsZero() {
		return nil
	}
	l := w.l
	end := earlier(q.heldUntil, time.Now().Add(min(l.opts.expiry, maxCheckInterval)))
	q.heldUntil = time.Time{}
	for l.opts.witness == nil {
		lookAt := time.Now().Add(backoff.Jittered(minLookInterval))
		if lookAt.After(end) {
			break
		}
		stop := q.watch.Wait(w.limited, time.Until(lookAt))
		if isWoken := q.watch.woken != noRelease || time.Now().Before(lookAt); stop != nil || isWoken {
			return stop
		}
		if left, _ := l.m.TTL(w.limited, l.key); left == 0 { // After an error, an attempt shows what is wrong.
			return l.m.checkReady(w.limited)
		}
	}
	return q.watch.Wait(w.limited, max(time.Until(end), 0))
}

// passwordRefusedTooLong reports whether a majority is out of reach for a refused password, and has been for the TTL of the Lock.
// Before that the password may just be changing.
func (l *Lock) passwordRefusedTooLong(failure *QuorumError, refusals *outage.Streak) bool {
	return refusals.Record(failure.refusesPassword()) >= l.opts.expiry
}
