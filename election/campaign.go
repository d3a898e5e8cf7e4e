package election

import (
	"context"
	"errors"
	"math"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/record"
	"github.com/ndyakov/go-redlock/redlock"
)

// campaign waits for the lease and acquires it. It returns nil when ctx has ended, and redlock.ErrClosed when the Manager
// is closed.
//
// It reads the lease before it tries to acquire it, except right after a release: while somebody leads, a candidate costs each
// node one read per TTL.
func (e *Elector) campaign(ctx context.Context, w *redlock.Watch) (*term, error) {
	var collisions backoff.Collisions
	for released := false; ; {
		var (
			t    *term
			held bool
			wait time.Duration
			err  error
			q    *redlock.QuorumError
		)
		if recovered := e.health.Recovered(); recovered.Err() == nil {
			e.observeUntil(ctx, w, recovered)
			if recovered.Err() == nil {
				return nil, unlessEnded(ctx, redlock.ErrClosed)
			}
			released = false
		}
		if !released {
			held, wait, err = e.readHolder(ctx)
		}
		begin := time.Now()
		tries := err == nil && !held
		if tries {
			t, err = e.tryAcquire(ctx)
		}
		switch {
		case t != nil:
			e.noteVacancy() // which nobody has read after a release
			return t, nil
		case redlock.DelayOf(err) > 0:
			wait = min(redlock.DelayOf(err), e.cfg.RetryPeriod)
		case err == nil && held:
			collisions = 0
		case err == nil:
			wait = collisions.Next(time.Since(begin), e.cfg.RetryPeriod)
		case errors.As(err, &q) && q.Split() && collisions < maxSplits:
			// Not w.Wait: the releases of the other candidates would wake all at once.
			backoff.Sleep(ctx, collisions.Next(time.Since(begin), e.cfg.RetryPeriod))
			released = false
			continue
		case tries && e.Err() != nil: // not w.Wait: the release of this very attempt may wake it
			e.noteResult(ctx, err)
			backoff.Sleep(ctx, jittered(e.cfg.RetryPeriod))
			released = false
			continue
		default:
			wait = jittered(e.cfg.RetryPeriod)
		}
		e.noteResult(ctx, err)
		if released && err == nil { // read at once who was faster
			released = false
			continue
		}
		if err := w.Wait(ctx, wait); err != nil {
			return nil, unlessEnded(ctx, err)
		}
		released = w.Released()
	}
}

// waitUntilEligible observes the election without taking part in it: until the work of t has returned, even if ctx ends
// earlier, and after StepDown for another RetryPeriod.
func (e *Elector) waitUntilEligible(ctx context.Context, w *redlock.Watch, t *term) {
	e.observeUntil(ctx, w, t.returned)
	<-t.returned.Done()
	if redlock.ReasonForLoss(t.lock.Err()) == redlock.LossGone {
		_ = t.lock.Unlock(ctx) // ends the lock delay
	}

	if errors.Is(context.Cause(t.ctx), ErrSteppedDown) {
		pause, cancel := context.WithTimeout(ctx, e.cfg.RetryPeriod)
		defer cancel()
		e.observe(pause, w)
	}
}

// observeUntil is observe that also ends with until.
func (e *Elector) observeUntil(ctx context.Context, w *redlock.Watch, until context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(until, cancel)()
	if until.Err() == nil {
		e.observe(ctx, w)
	}
}

// observe notes who leads until ctx ends.
func (e *Elector) observe(ctx context.Context, w *redlock.Watch) {
	for vacant := time.Duration(0); ; {
		held, ttl, err := e.readHolder(ctx)
		e.noteResult(ctx, err)
		switch {
		case err != nil:
			ttl = jittered(e.cfg.RetryPeriod)
		case held:
			vacant = 0
		default: // an acquisition is not published, and mostly follows the release at once
			vacant = min(8*vacant+5*time.Millisecond, e.cfg.RetryPeriod)
			ttl = vacant
		}
		if w.Wait(ctx, ttl) != nil {
			return
		}
	}
}

// readHolder reads who holds the lease, and notes it. ttl is the time after which the lease has to be read again.
func (e *Elector) readHolder(ctx context.Context) (held bool, ttl time.Duration, err error) {
	h, held, err := e.candidate.Holder(ctx, e.cfg.LeaseDuration)
	if err != nil {
		return false, 0, err
	}
	if !held {
		e.noteVacancy()
		return false, 0, nil
	}
	if l := leaderOf(h); e.isOwnTerm(l) || e.isOwnAttempt(l) {
		e.noteVacancy() // the lease is released, or expires
	} else {
		e.noteLeader(l)
	}
	// A holder with a longer TTL than ours may also end without a release.
	return true, min(h.TTL, e.cfg.LeaseDuration), nil
}

// tryAcquire makes one attempt to acquire the lease. It returns neither a term nor an error when another candidate was
// faster.
func (e *Elector) tryAcquire(ctx context.Context) (*term, error) {
	r := e.cfg.record(e.lastTransitions() + 1)
	lock := e.newLock(r)
	if e.uncertainSince.IsZero() {
		e.uncertainSince = r.AcquireTime.Time
	}
	err := lock.TryLock(ctx)
	e.uncertainUntil = time.Now().Add(e.cfg.LeaseDuration)
	if err == nil {
		e.uncertainSince = time.Time{}
	}
	switch {
	case err == nil && ctx.Err() != nil: // too late to begin a term
		_ = lock.Unlock(ctx)
		return nil, ctx.Err()
	case err == nil && lock.Held():
		return e.newTerm(ctx, lock, r), nil
	}
	if q := (*redlock.QuorumError)(nil); errors.As(err, &q) && q.Contended() {
		e.uncertainSince = time.Time{}
		if redlock.DelayOf(err) == 0 {
			return nil, nil
		}
	}
	return nil, err
}

// maxSplits is how often a candidate tries again soon after candidates have split the nodes. If that lasts, some nodes are out of order.
const maxSplits = 6

// isOwnAttempt reports whether l shows an acquisition of this candidate whose reply was lost. It never became a term.
func (e *Elector) isOwnAttempt(l Leader) bool {
	return l.Identity == e.cfg.Identity && !e.uncertainSince.IsZero() && !l.Since.Before(e.uncertainSince) &&
		time.Now().Before(e.uncertainUntil)
}

// newLock returns the Lock for a term with the record r. The schedule of the Manager renews its lease.
func (e *Elector) newLock(r rl.LeaderElectionRecord) *redlock.Lock {
	c := &e.cfg
	every := max(c.RetryPeriod, time.Millisecond)
	return e.candidate.NewLock(c.LeaseDuration, record.Encode(r, c.Advertise),
		record.Timeout{After: c.RenewDeadline, Name: "RenewDeadline"},
		redlock.WithIdentity(c.Identity),
		redlock.WithAutoRenew(every),
		redlock.WithRenewDeadline(min(max(c.RenewDeadline, every+1), c.Manager.Validity(c.LeaseDuration))),
		redlock.WithRenewalTimer(e.metrics.ObserveRenewal))
}

// record returns what is stored with the lease for others to read. With epochs they derive LeaderTransitions from the
// epoch instead.
func (c Config) record(transitions int) rl.LeaderElectionRecord {
	return rl.LeaderElectionRecord{
		HolderIdentity:       c.Identity,
		LeaseDurationSeconds: int(math.Ceil(c.LeaseDuration.Seconds())),
		AcquireTime:          metav1.Now().Rfc3339Copy(), // in whole seconds, as others read it
		LeaderTransitions:    transitions,
	}
}

// noteResult logs when attempts begin to fail, and when they succeed again. An attempt that ended with ctx is neither.
func (e *Elector) noteResult(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	delayed := redlock.DelayOf(err) > 0
	switch wasDelayed := e.Delayed(); {
	case delayed && !wasDelayed:
		e.logger.Info("Waiting until the last leader must have stopped", "reason", err.Error())
	case err == nil && e.Err() != nil:
		e.logger.Info("Election continues")
	case err != nil && !delayed && (e.Err() == nil || wasDelayed):
		e.logger.Error(err, "Election is interrupted; retrying every RetryPeriod")
	case err != nil:
		e.logger.V(1).Info("Election is still interrupted", "reason", err.Error())
	}
	e.failure.Store(&err)
}

// unlessEnded returns err, or nil if ctx has ended: that is not a failure.
func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// jittered returns d less up to a quarter of it, at random: so candidates that began together drift apart.
func jittered(d time.Duration) time.Duration { return d - backoff.UpTo(d/4) }
