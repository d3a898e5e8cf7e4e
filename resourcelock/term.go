package resourcelock

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/redlock"
)

// term is one acquisition of the lease: until its release, or until the elector has stopped leading.
type term struct {
	lock   *redlock.Lock
	record rl.LeaderElectionRecord // stored with the lease

	unrenewed atomic.Bool // the last renewal has failed

	// Guarded by Lock.mu.
	led       bool          // the elector has reported that it leads: a loss ends its work
	unwatch   func()        // ends the watch for a loss, if led
	renewedAt time.Time     // when the lease was acquired or renewed
	ttl       time.Duration // with which
}

// held reports whether the lease of t is valid now. t may be nil.
func (t *term) held() bool { return t != nil && t.lock.Held() }

var (
	errTermLost = errors.New("the lease was lost, and the elector has not stopped leading yet")
	errPaused   = errors.New("this candidate has stepped down, and leaves the lease to others for a while")
)

// ErrSteppedDown says that the leader was asked to step down, with election.RequestStepDown.
var ErrSteppedDown = errors.New("leader was asked to step down")

// currentTerm returns the term of this candidate, or nil.
func (l *Lock) currentTerm() *term {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term
}

// beginTerm makes t the current term. The elector does not lead yet: a MultiLock needs another lease as well.
func (l *Lock) beginTerm(t *term) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.renewedAt = time.Now()
	l.term = t
	l.noteTerm(t.record, t.lock.FencingToken())
}

// noteLeading notes that the elector has reported that it leads, and watches for the loss of the lease, which may have happened
// before the report.
func (l *Lock) noteLeading() {
	t := l.currentTerm()
	if t == nil {
		return
	}
	ctx, cancel := t.lock.Context(context.Background())
	l.mu.Lock()
	defer l.mu.Unlock()
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), redlock.ErrLockLost) {
			l.onLost(t)
		}
	})
	t.led, t.unwatch = true, func() { stop(); cancel() }
	for work := range l.contexts {
		work.Begin(l.describeTerm(t))
	}
}

// leadingLock returns the Lock of the term in which the elector leads, or nil.
func (l *Lock) leadingLock() *redlock.Lock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.term; t.held() && t.led {
		return t.lock
	}
	return nil
}

// noteTerm notes who leads. The caller holds l.mu.
func (l *Lock) noteTerm(r rl.LeaderElectionRecord, epoch uint64) {
	id := fmt.Sprint(r.HolderIdentity, epoch, r.AcquireTime.Unix())
	if l.lastTerm != "" && l.lastTerm != id {
		l.metrics.CountTransition()
	}
	l.lastTerm, l.transitions = id, r.LeaderTransitions
}

// noteRenewal notes a renewal of t, and reports whether the elector leads.
func (l *Lock) noteRenewal(t *term, ttl time.Duration) (led bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.renewedAt, t.ttl = time.Now(), ttl
	return t.led
}

// onLost cancels the contexts of the work when the lease of t is lost.
func (l *Lock) onLost(t *term) {
	if l.cancelContexts(t, redlock.ErrLockLost) {
		l.info("Lost the lease", "epoch", t.lock.FencingToken(), "reason", t.lock.Err().Error())
	}
}

// maxLogDelay is how long the elector waits for the logger.
const maxLogDelay = 10 * time.Millisecond

// info logs a message. A logger that blocks must not keep the elector from renewing the lease, or from stopping the work.
func (l *Lock) info(message string, values ...any) {
	if !l.log.Enabled() {
		return
	}
	logged := make(chan struct{})
	go func() {
		defer close(logged)
		l.log.Info(message, values...)
	}()
	select {
	case <-logged:
	case <-time.After(maxLogDelay):
	}
}

// endTerm ends t, which may be nil, and its work. If the lease was not released, it expires.
func (l *Lock) endTerm(t *term, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t == nil || l.term != t {
		return
	}
	l.term = nil
	if t.led {
		t.unwatch()
		l.cancelContextsLocked(cause)
	}
	if t.led && errors.Is(t.lock.Err(), redlock.ErrLockLost) {
		l.metrics.CountLoss(redlock.ReasonForLoss(t.lock.Err()))
	} else if t.led && t.unrenewed.Load() { // client-go has given up first
		l.metrics.CountLoss(redlock.LossUnreachable)
	}
}

// endDelay lets others lead if the lease of the last term has vanished. The work must have been told to stop.
func (l *Lock) endDelay() {
	if t := l.stopped.Swap(nil); t != nil && redlock.ReasonForLoss(t.lock.Err()) == redlock.LossGone {
		_ = t.lock.Unlock(context.Background())
	}
}

// canBeginTerm returns an error while this candidate must not acquire the lease. One reason is a lost term that the elector has
// not stopped leading in: a leader must not pass from one term to the next without its callbacks.
//
// An elector that never reported that it leads does not report that it stopped either. That happens in a MultiLock that
// acquired this lease but not the other one. Such a term ends two TTLs after its last renewal: any elector has stopped by then.
func (l *Lock) canBeginTerm() error {
	l.mu.Lock()
	t := l.term
	abandoned := t != nil && !t.led && time.Since(t.renewedAt) > 2*t.ttl
	paused := time.Now().Before(l.pausedUntil)
	l.mu.Unlock()
	if abandoned {
		l.endTerm(t, redlock.ErrLockLost)
	}
	switch {
	case t != nil && !abandoned:
		return errTermLost
	case paused:
		return errPaused
	default:
		return nil
	}
}

// pauseAfterStepDown keeps this candidate from acquiring the lease again for a third of the TTL, if it has released t on
// request. With client-go's defaults every other candidate tries to acquire the lease in that time.
func (l *Lock) pauseAfterStepDown(t *term) {
	select {
	case <-t.lock.ReleaseRequested():
		l.mu.Lock()
		defer l.mu.Unlock()
		l.pausedUntil = time.Now().Add(t.ttl / 3)
	default:
	}
}
