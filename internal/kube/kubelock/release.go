package kubelock

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// This file ends a term. Each event records why the term ends, or how far the program has come, and then calls carryOut.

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
	why := l.diagnose(t, cause)
	reason := t.explainStepDown(cause)
	l.mu.Lock()
	isDue := t.led && l.term == t && t.end.why == notEnding
	if isDue && l.wouldCancel(cause) {
		t.end.why = why
	}
	l.mu.Unlock()
	if !isDue {
		return
	}
	_ = l.carryOut(context.Background(), t) // This comes first, so that no request to a store delays OnStoppedLeading after a cut-off.
	isNews := t.Cause() == nil
	t.Stop(cause)
	if l.cancelContexts(t, cause); isNews {
		l.info("Asked to step down", "epoch", t.Epoch, "reason", reason)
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
	end := l.recordElectorEnd(t, false)
	if end.why == resigned && t.held() {
		l.endTerm(t, redlock.ErrNotHeld)
	} else {
		l.endTerm(t, candidate.ErrLost)
	}
	l.stopped.Store(t)
	l.advance(t, end.stage)
	if !end.mayWriteLast() {
		return
	}
	if t.abandon != nil {
		t.abandon()
	}
	if end.why == asked && end.driver == PlainElector { // PrepareExit knows a later moment.
		t.giveNotice(asked, maxExitDelay)
	}
}

func (l *Lock) recordElectorEnd(t *term, asksForRelease bool) ending {
	l.mu.Lock()
	defer l.mu.Unlock()
	end := electorEnd{asksForRelease: asksForRelease, hasGivenUp: t.hasGivenUp()}
	if t.SteppedDown() {
		end.stepDown = l.stepDownCause(t)
	}
	t.end = t.end.afterElectorEnd(end)
	return t.end
}

// PrepareExit is called before OnStoppedLeading, in which most programs exit. The channel is closed when OnStartedLeading has returned.
func (l *Lock) PrepareExit(callbackReturned <-chan struct{}) {
	t := l.stopped.Load()
	if !t.held() {
		return
	}
	l.mu.Lock()
	why, margin := t.end.why, t.margin()
	patience := t.end.timeForCallback(margin, time.Until(t.Lease.ValidUntil()))
	l.mu.Unlock()
	select {
	case <-callbackReturned:
		l.advance(t, mayExit)
	case <-time.After(patience):
		if why == asked {
			t.giveNotice(asked, time.Until(t.Lease.ValidUntil())-margin)
		}
	}
}

// RecordReturn records that both callbacks have returned, or that Start is about to return. It returns after the release, if there is one.
func (l *Lock) RecordReturn() { l.advance(l.stopped.Load(), returned) }

// RecordWorkStopped takes the program's word that the work of the last term has stopped. It returns after the release, if there is one.
func (l *Lock) RecordWorkStopped() { l.advance(l.stopped.Load(), workStopped) }

// forgetLastTerm is called before an attempt to begin a term. The program has then finished with a term that was lost.
func (l *Lock) forgetLastTerm() {
	if t := l.stopped.Swap(nil); t != nil && t.isLost() {
		l.advance(t, workStopped)
	}
}

// advance records that the program has reached a stage, and acts on it. t may be nil.
func (l *Lock) advance(t *term, s stage) {
	if t == nil {
		return
	}
	l.mu.Lock()
	t.end = t.end.reaching(s)
	l.mu.Unlock()
	if s == returned && t.isLost() { // Another leader may be about to begin.
		waitAtMost(maxExitDelay, func() { _ = l.carryOut(context.Background(), t) })
	} else if err := l.carryOut(context.Background(), t); err != nil {
		l.info("The release was not confirmed", "epoch", t.Epoch, "reason", err.Error())
	}
}

// maxCleanUpTime is enough to close a connection to a Redis that answers.
const maxCleanUpTime = 20 * time.Millisecond

// CleanUp calls f, with which an owner closes its connection to Redis. After a term it waits only briefly, because the program must be able
// to exit before the next leader begins.
func (l *Lock) CleanUp(f func()) {
	if l.hasEverLed() {
		waitAtMost(maxCleanUpTime, f)
	} else {
		f()
	}
}

// carryOut asks whenToRelease, and acts if the answer has changed. It returns the error of a release that it has made itself.
func (l *Lock) carryOut(ctx context.Context, t *term) error {
	l.mu.Lock()
	before := t.plan
	if before != atOnce {
		t.end.isLost = t.isLost()
		t.plan = t.end.whenToRelease()
	}
	plan, why, margin := t.plan, t.end.why, t.margin()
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
		l.releaseAfter(t, why, margin)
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

// maxExitDelay bounds how long the program waits for the stores to shorten its lease, or to release a lease that is lost.
const maxExitDelay = 250 * time.Millisecond

// releaseAfter releases the lease after the margin. The process may exit before, so the stores are told to let the lease expire a
// little later. If that fails too, the lease lasts for its TTL.
func (l *Lock) releaseAfter(t *term, why cause, margin time.Duration) {
	l.info("Stepping down: the next leader waits, so that this process can stop its work or exit", "epoch", t.Epoch,
		"margin", margin.Round(time.Millisecond).String())
	begin, delay := time.Now(), maxExitDelay
	if why == asked { // A release may follow, and must not find the connection busy with the notice.
		delay += maxExitDelay
	}
	if ttl := margin + max(margin/10, delay); l.cfg.checkTTL(ttl) == nil && ttl < time.Until(t.Lease.ValidUntil()) {
		ctx, cancel := context.WithTimeout(context.Background(), maxExitDelay)
		defer cancel()
		_ = t.shorten(ctx, ttl)
	}
	t.giveNotice(why, delay-time.Since(begin))
	time.AfterFunc(margin, func() {
		l.mu.Lock()
		t.end.hasHadMargin = true
		l.mu.Unlock()
		if t.held() {
			_ = l.carryOut(context.Background(), t)
		}
	})
}

// giveNotice follows the last write of a leader that steps down and may exit before its release.
// It waits for timeout, and for maxExitDelay at most.
func (t *term) giveNotice(why cause, timeout time.Duration) {
	reason := redlock.EndSteppedDown
	switch {
	case why == cutOff: // As with a Lease, the alerts count this as a loss.
		reason = redlock.EndExpired
	case errors.Is(t.Cause(), candidate.ErrUnhealthy):
		reason = redlock.EndUnhealthy
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(timeout, maxExitDelay))
	defer cancel()
	t.GiveNotice(ctx, reason)
}
