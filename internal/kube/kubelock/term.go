package kubelock

import (
	"context"
	"errors"
	"time"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// term is a candidate.Term, with what client-go has reported of it. It lasts until the release of the lease, or until the elector
// has stopped leading. Lock.mu guards its own fields.
type term struct {
	*candidate.Term

	// abandon makes the last write of a term that may have to expire. It may be nil.
	abandon func()

	// shorten makes the lease expire after this time.
	shorten func(context.Context, time.Duration) error

	led           bool          // The elector has reported that it leads, so a loss must end its work.
	unwatch       func()        // unwatch ends the watch for a loss. It is set together with led.
	renewedAt     time.Time     // The acquisition counts as the first renewal.
	givesUpAt     time.Time     // While renewals fail, the elector gives up at this time. Otherwise the time is zero.
	renewDeadline time.Duration // No renewal of the elector has had more time.

	// whenToRelease has last decided on plan, given end. released is closed when the plan atOnce has been carried out.
	end      ending
	plan     releaseTime
	released chan struct{}
}

// held reports whether the lease of t is valid now. t may be nil.
func (t *term) held() bool { return t != nil && t.Held() }

func (t *term) isLost() bool { return errors.Is(t.Lease.Err(), redlock.ErrLockLost) }

// hasGivenUp reports whether the elector has reached its RenewDeadline.
func (t *term) hasGivenUp() bool {
	return t.led && !t.givesUpAt.IsZero() && !time.Now().Before(t.givesUpAt)
}

func (t *term) margin() time.Duration { return marginOf(t.LeaseDuration(), t.renewDeadline) }

var (
	errTermLost = errors.New("the lease was lost, and the elector has not stopped leading yet")
	errTermOver = errors.New("the elector has stopped leading, and its term cannot be resumed: it must be elected again")
	errPaused   = errors.New("this candidate has stepped down, and leaves the lease to others for a while")
	errNotFit   = errors.New("Config.HealthCheck has not passed; it runs only with Lock.Context or mgr.Add(lock)")
)

// currentTerm returns the term of this candidate, or nil.
func (l *Lock) currentTerm() *term {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term
}

// beginTerm makes t the current term. The elector does not lead yet: a MultiLock needs another lease as well.
func (l *Lock) beginTerm(t *term) {
	l.candidate.RecordLeader(t.Holder())
	l.mu.Lock()
	defer l.mu.Unlock()
	l.term, t.renewedAt = t, time.Now()
	t.end.driver, t.released = l.driver, make(chan struct{})
}

// recordLeading records that the elector has reported that it leads, and watches for the loss of the lease, which may have happened
// before the report.
func (l *Lock) recordLeading() {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.term
	if t == nil || t.led {
		return
	}
	l.hasLed = true
	t.Begin(context.Background())
	t.led, t.unwatch = true, t.OnLoss(func() { l.onLost(t) })
	for work := range l.contexts {
		work.Begin(t.Term)
	}
}

// recordRenewal records a renewal of t.
func (l *Lock) recordRenewal(t *term) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.renewedAt, t.givesUpAt = time.Now(), time.Time{}
}

// recordDeadline takes the context of a renewal, whose deadline tells the elector's RenewDeadline.
// It returns that RenewDeadline, or zero if it is unknown.
func (l *Lock) recordDeadline(ctx context.Context, t *term) time.Duration {
	deadline, hasDeadline := ctx.Deadline()
	l.mu.Lock()
	defer l.mu.Unlock()
	if hasDeadline {
		t.renewDeadline = max(t.renewDeadline, time.Until(deadline))
	}
	return t.renewDeadline
}

// isAtRisk reports whether the last renewal of t has failed, and the elector still tries.
func (l *Lock) isAtRisk(t *term) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Now().Before(t.givesUpAt)
}

func (l *Lock) hasLedIn(t *term) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return t.led
}

// onLost cancels the contexts of the work when the lease of t is lost.
func (l *Lock) onLost(t *term) {
	if l.cancelContexts(t, candidate.ErrLost) {
		l.info("Lost the lease", "epoch", t.Epoch, "reason", t.Lease.Err().Error())
	}
}

// endTerm ends t and its work. If the lease was not released, it expires.
func (l *Lock) endTerm(t *term, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.term != t {
		return
	}
	l.term, l.last = nil, t.summary()
	t.LeaveToExpire()
	if t.led {
		t.unwatch()
		l.cancelContextsLocked(cause)
		t.MarkReturned() // client-go does not report when the work returns.
		t.End()
	}
}

// recordFailure records that a call of Update with ctx has not renewed the current term. An elector that was cancelled does not give
// up, even if its release takes until after the deadline.
func (l *Lock) recordFailure(ctx context.Context) {
	givesUpAt, _ := ctx.Deadline()
	if errors.Is(ctx.Err(), context.Canceled) {
		givesUpAt = time.Time{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.term != nil {
		l.term.givesUpAt = givesUpAt
	}
}

// awaitHealth waits until this candidate may lead, for as long as a call may take.
func (l *Lock) awaitHealth(ctx context.Context) error {
	if l.candidate.Health.Passing() {
		return nil
	}
	select {
	case <-l.candidate.Health.Recovered().Done():
		return nil
	case <-time.After(callTimeout(l.leaseDuration())):
		return errNotFit
	case <-ctx.Done():
		return ctx.Err()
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
	abandoned := t != nil && !t.led && time.Since(t.renewedAt) > 2*t.LeaseDuration()
	paused := time.Now().Before(l.last.pausedUntil)
	l.mu.Unlock()
	if abandoned {
		l.endTerm(t, candidate.ErrLost)
	}
	switch {
	case t != nil && !abandoned:
		return errTermLost
	case paused:
		return errPaused
	case !l.candidate.Health.Passing():
		return errNotFit
	default:
		return nil
	}
}

// resumesTerm reports whether the elector means to renew a term that has ended, as it does with client-go's Recovery. Its work would
// then go on under a new epoch, without OnStartedLeading. client-go gives both times the same value only when it acquires.
func (l *Lock) resumesTerm(ler rl.LeaderElectionRecord) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hasLed && !ler.AcquireTime.Equal(&ler.RenewTime)
}

// LastTerm is what a candidate remembers of a term that has ended.
type LastTerm struct {
	// epoch lets a later Lock recognise the term on a Kubernetes Lease that was not released.
	epoch uint64

	// pausedUntil is when the candidate may acquire the lease again after a step-down.
	pausedUntil time.Time
}

// summary returns what to remember of t, which ends now. After a step-down the candidate leaves the lease to others for a third of the
// TTL after the release. With client-go's defaults every other candidate tries to acquire it in that time.
func (t *term) summary() LastTerm {
	if !t.SteppedDown() {
		return LastTerm{epoch: t.Epoch}
	}
	pause := t.LeaseDuration() / 3
	if t.plan == afterMargin {
		pause += t.margin()
	}
	return LastTerm{pausedUntil: time.Now().Add(pause)}
}

// LastTerm returns the Config.LastTerm of the next Lock.
func (l *Lock) LastTerm() LastTerm {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}
