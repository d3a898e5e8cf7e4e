package kubelock

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// This file ends a term. Each event records why the term ends, or what is known of its work, and then calls carryOut.

// stepDownIfAsked tells the work of a leader that was asked to step down, or is unhealthy.
func (l *Lock) stepDownIfAsked(t *term) {
	if !l.hasLedIn(t) {
		return
	}
	if cause := t.StopCause(); errors.Is(cause, candidate.ErrSteppedDown) {
		l.stepDown(t, cause)
	}
}

// stepDown tells the work of t to stop. Without a context that we can cancel, the elector leads on.
func (l *Lock) stepDown(t *term, cause error) {
	l.mu.Lock()
	isDue := t.led && l.term == t && t.why == notEnding
	if isDue && l.wouldCancel(cause) {
		t.why = t.stepDownCause()
	}
	l.mu.Unlock()
	if !isDue {
		return
	}
	_ = l.carryOut(context.Background(), t) // This comes first, so that no request to a store delays OnStoppedLeading after a cut-off.
	l.cancelContexts(t, cause)
	isNews := t.Cause() == nil
	if t.Stop(cause); isNews {
		l.info("Asked to step down", "epoch", t.Epoch, "reason", cause.Error())
	}
}

// onReleaseRequested is called by an elector with ReleaseOnCancel, however its term ends. Only a lease that this candidate holds is
// released, and not that of another candidate, whose record client-go may have read just before.
func (l *Lock) onReleaseRequested(ctx context.Context) error {
	t := l.currentTerm()
	if !t.held() {
		return nil
	}
	l.recordElectorEnd(t, true)
	return l.carryOut(ctx, t)
}

// onElectorStopped is called when the elector has stopped leading. OnStoppedLeading waits for it.
func (l *Lock) onElectorStopped() {
	t := l.currentTerm()
	if t == nil { // The term was released.
		return
	}
	l.recordElectorEnd(t, false)
	l.endTerm(t, candidate.ErrLost)
	l.stopped.Store(t)
	_ = l.carryOut(context.Background(), t)
	if t.abandon != nil {
		t.abandon(l.mayWriteLast(t))
	}
}

// mayWriteLast reports whether a last write may delay OnStoppedLeading: the stores have answered so far, and no margin is running.
func (l *Lock) mayWriteLast(t *term) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return (t.why == left || t.why == asked) && t.plan != afterMargin
}

// recordElectorEnd records what follows from the end of the elector.
func (l *Lock) recordElectorEnd(t *term, asksForRelease bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case t.hasGivenUp():
		t.why = gaveUp
	case t.why != notEnding: // We have cancelled the elector, or it has asked for the release before.
	case asksForRelease:
		t.why = resigned
	case t.SteppedDown():
		t.why = t.stepDownCause()
	default:
		t.why = left
	}
	switch {
	case t.work == WorkRunsInManager && t.why != gaveUp: // A manager cancels its elector only after the Runnables have returned.
		t.work = WorkHasStopped
	case t.work == WorkRuns && asksForRelease: // The program wants a handover, and may exit without calling the CancelFunc.
		t.work = WorkIsHidden
	}
}

// maxReleaseDelay bounds how long a release delays OnStoppedLeading.
const maxReleaseDelay = 500 * time.Millisecond

// PrepareExit is called before OnStoppedLeading, because most programs exit there, and can then release nothing. The channel work
// tells how OnStartedLeading has returned. If that return allows the release, PrepareExit waits for it, for a margin at most.
func (l *Lock) PrepareExit(work <-chan Work) {
	t := l.stopped.Load()
	if !t.held() {
		return
	}
	l.mu.Lock()
	isWorthWaiting, margin := whenToRelease(t.cause(), WorkHasReturned) == atOnce, t.margin()
	l.mu.Unlock()
	if !isWorthWaiting {
		return
	}
	// Work that only OnStoppedLeading stops must still get its margin before the lease expires.
	patience := min(margin, time.Until(t.Lease.ValidUntil())-margin)
	select {
	case known := <-work:
		done := make(chan struct{})
		go func() { // The release ends with the validity of t at the latest.
			defer close(done)
			l.recordWork(t, known)
		}()
		select {
		case <-done:
		case <-time.After(maxReleaseDelay):
		}
	case <-time.After(max(patience, minPatience)):
	}
}

// minPatience is enough for an OnStartedLeading that returns as soon as its context ends.
const minPatience = 100 * time.Millisecond

// RecordWorkStopped records that the work of the last term has stopped. It returns after the release, if there is one.
func (l *Lock) RecordWorkStopped() {
	if t := l.stopped.Load(); t != nil {
		l.recordWork(t, WorkHasStopped)
	}
}

// forgetLastTerm is called before an attempt to begin a term. The program has then finished with a term that was lost.
func (l *Lock) forgetLastTerm() {
	if t := l.stopped.Swap(nil); t != nil && t.isLost() {
		l.recordWork(t, WorkHasStopped)
	}
}

func (l *Lock) recordWork(t *term, work Work) {
	l.mu.Lock()
	if t.work != WorkHasStopped {
		t.work = work
	}
	l.mu.Unlock()
	_ = l.carryOut(context.Background(), t)
}

// carryOut asks whenToRelease, and acts if the answer has changed. It returns the error of a release that it has made itself.
func (l *Lock) carryOut(ctx context.Context, t *term) error {
	l.mu.Lock()
	before := t.plan
	if before != atOnce {
		t.plan = whenToRelease(t.cause(), t.work)
	}
	plan, margin := t.plan, t.margin()
	if plan != before && l.term != t && t.held() {
		l.last = t.summary()
	}
	l.mu.Unlock()

	switch {
	case before == atOnce:
		<-t.released
	case plan == atOnce:
		defer close(t.released)
		return l.release(ctx, t)
	case plan == afterMargin && before != afterMargin:
		l.releaseAfter(t, margin)
	}
	return nil
}

// release releases the lease of t, and ends t.
func (l *Lock) release(ctx context.Context, t *term) error {
	if t.isLost() {
		t.ReleaseLost(ctx)
		return nil
	}
	l.cancelContexts(t, redlock.ErrNotHeld) // The work must be told before others can lead.
	err := t.unlock(ctx)
	l.endTerm(t, redlock.ErrNotHeld)
	switch {
	case errors.Is(err, redlock.ErrLockLost) || errors.Is(err, redlock.ErrInconclusive) || errors.Is(err, redlock.ErrClosed):
		return l.wrap("releasing", err)
	case err != nil:
		l.info("Released the lease, but not on every node", "reason", err.Error())
	default:
		l.info("Released the lease", "epoch", t.Epoch)
	}
	return nil
}

// unlock releases the lease of t. It returns at the end of the validity at the latest, because client-go stops the work only
// afterwards. The release continues in the background.
func (t *term) unlock(ctx context.Context) error {
	end := time.NewTimer(time.Until(t.Lease.ValidUntil()))
	defer end.Stop()
	done := make(chan error, 1)
	go func() { done <- t.Release(ctx) }()
	select {
	case err := <-done:
		return err
	case <-end.C:
		return redlock.ErrInconclusive
	}
}

// maxShortenTime bounds how long the program waits for the stores to shorten its lease.
const maxShortenTime = 250 * time.Millisecond

// releaseAfter releases the lease after the margin. The process may exit before, so the stores are told to let the lease expire a
// little later. If that fails too, the lease lasts for its TTL.
func (l *Lock) releaseAfter(t *term, margin time.Duration) {
	l.info("Stepping down: the next leader waits until the work has stopped, for a margin at most", "epoch", t.Epoch,
		"margin", margin.Round(time.Millisecond).String())
	if ttl := margin + max(margin/10, maxShortenTime); l.cfg.checkTTL(ttl) == nil && ttl < time.Until(t.Lease.ValidUntil()) {
		ctx, cancel := context.WithTimeout(context.Background(), maxShortenTime)
		defer cancel()
		_ = t.shorten(ctx, ttl)
	}
	time.AfterFunc(margin, func() {
		if t.held() {
			l.recordWork(t, WorkHasStopped)
		}
	})
}
