package redlock

import (
	"context"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/schedule"
)

// term is the time of one lease of a Lock, from its acquisition to its loss or release. Its fields are guarded by
// Lock.mu.
type term struct {
	l     *Lock
	lease *lease
	fence uint64

	state  state
	endErr error            // endErr says why the term has ended.
	from   boottime.Instant // from is taken before the first command of the acquisition, or of the last successful renewal, is sent.
	until  boottime.Instant // The validity ends at this time.

	releaseAt time.Time // A lost lease with a lock delay is released at this time, unless Unlock comes first.

	lost     signal
	contexts map[*context.CancelCauseFunc]struct{}

	entry      schedule.Entry  // entry wakes the term for a renewal, at the end of the validity, and at releaseAt.
	renewAt    time.Time       // The next automatic renewal is due at this time.
	autoRenew  bool            // StopRenewing clears autoRenew.
	renewSlack time.Duration   // An automatic renewal may be sent this much earlier, together with others.
	renewal    *renewal        // renewal is nil unless one is in progress.
	unanswered []*renewAttempt // Some node has not answered these attempts.
	late       []lateRenewals  // The index is that of the node. late is nil until there is a late renewal.

	metadata replacedMetadata
	request  signal    // Somebody has asked for the release.
	reason   EndReason // Lock.setEndReason sets reason.
}

type state int

const (
	idle state = iota // The Lock has never acquired a lease.
	held
	lost     // A renewal has failed, the lease was found gone, or its validity has ended.
	released // Unlock or UnlockAfter has been called.
)

// cause returns the error that says why there is no lease in this state.
func (s state) cause() error {
	if s == lost {
		return ErrLockLost
	}
	return ErrNotHeld
}

// value returns the value of the key.
func (t *term) value() string {
	v := wire.Value{Form: wire.Full, Token: t.lease.token, Fence: t.fence, Metadata: t.l.opts.metadata}
	switch {
	case t.metadata.revision > 0:
		v.Revision, v.Metadata = t.metadata.revision, t.metadata.text
	case t.l.opts.bare():
		v.Form = wire.Bare
	}
	return v.Encode()
}

// current returns the latest term and its state, by the clock.
func (l *Lock) current() (*term, state) {
	l.mu.Lock()
	t := l.latestTerm()
	l.mu.Unlock()
	return t, l.refreshState(t)
}

// latestTerm returns the latest term, which is an idle one before the first acquisition. The caller holds l.mu.
func (l *Lock) latestTerm() *term {
	if l.term == nil {
		l.term = &term{l: l}
	}
	return l.term
}

// refreshState returns the state of t, which it ends as lost if its validity is over.
func (l *Lock) refreshState(t *term) state {
	l.mu.Lock()
	release := func() {}
	if t.state == held && t.until.Until() <= 0 {
		release = t.expire()
	}
	s := t.state
	l.mu.Unlock()
	release()
	return s
}

// hold makes t the term of the Lock, unless its validity is over.
func (l *Lock) hold(t *term, valid time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.until = t.from.Add(valid)
	if t.until.Until() <= 0 {
		return false
	}
	t.state = held
	if before := l.term; before != nil && before.state == idle {
		t.lost, t.request = before.lost, before.request
	}
	l.term = t
	t.entry.Handler, t.autoRenew = t, l.opts.autoRenew
	t.scheduleRenewal(t.from, l.opts.expiry)
	t.reschedule()
	l.reporter.acquired(t)
	return true
}

// capValidity ends the validity of a held term after left at the latest, and returns what remains of it. The caller
// holds l.mu.
func (t *term) capValidity(now boottime.Instant, left time.Duration) time.Duration {
	if capped := now.Add(left); t.until.After(capped) {
		t.until = capped
	}
	return t.until.Sub(now)
}

// extendValidity counts a successful renewal: it sets a new start of a held term, and a new end if that is later. capValidity
// shortens. It reports false if the old or the new validity is over. The caller holds l.mu.
func (t *term) extendValidity(now, from boottime.Instant, valid time.Duration) bool {
	until := from.Add(valid)
	if t.state != held || !t.until.After(now) || !until.After(now) {
		return false
	}
	t.from = from
	if until.After(t.until) {
		t.until = until
	}
	return true
}

// reschedule sets when the schedule calls OnDue: when the renewal has something to do, and at the end of the validity.
// The caller holds l.mu.
func (t *term) reschedule() {
	if t.state != held {
		return
	}
	at, slack := t.until.Mono(), time.Duration(0)
	sooner := func(when time.Time, early time.Duration) {
		if !when.IsZero() && when.Before(at) {
			at, slack = when, early
		}
	}
	if r := t.renewal; r != nil {
		sooner(r.dueAt, 0)
	} else if t.autoRenew && t.l.m.ctx.Err() == nil {
		sooner(t.renewAt, t.renewSlack)
	}
	t.l.m.schedule.Set(&t.entry, at, slack)
}

// OnDue renews the lease if a renewal is due, ends the term if its validity is over, and releases a lost lease when its TTL has ended.
func (t *term) OnDue() (then func()) {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	now := boottime.Now()
	if t.state == lost && !t.releaseAt.IsZero() && !now.Mono().Before(t.releaseAt) {
		return func() { t.l.m.abandon(t.l.m.ctx, t.lease, t.l.timeout()) }
	}
	if t.state != held {
		return nil
	}
	if !t.until.After(now) {
		return t.expire()
	}
	then = t.advanceRenewal(now)
	t.reschedule()
	return then
}

// end ends a held term with the state s, and notifies everybody who waits for the loss or the release. It reports false if
// the term had ended before. The error why is s.cause, or wraps it. The caller holds Lock.mu.
func (t *term) end(s state, why error) bool {
	if t.state != held {
		return false
	}
	t.state, t.endErr = s, why
	t.recordEnd()
	t.l.m.schedule.Remove(&t.entry)
	if r := t.renewal; r != nil {
		r.finish(t, s.cause())
	}
	if s == lost {
		t.lost.set()
		t.l.reporter.lost(t)
	}
	for cancel := range t.contexts { // This is safe under Lock.mu, because context.AfterFunc runs its functions in other goroutines.
		(*cancel)(s.cause())
	}
	t.contexts = nil
	return true
}

// endTerm is end for callers that do not hold Lock.mu.
func (l *Lock) endTerm(t *term, s state, why error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return t.end(s, why)
}

// expire ends a term whose validity is over. The caller holds Lock.mu, and must call the result when it has released it.
func (t *term) expire() (then func()) {
	why := failed("hold", t.l.key, errValidityOver)
	if v := t.renewal.lastVotes(); v != nil {
		why = v.error("extend", t.l.key, errValidityOver)
	}
	return t.lose(why, "Lease lost: its validity is over")
}

// errValidityOver is the error of a lease that ended by the clock.
var errValidityOver = fmt.Errorf("%w: its validity is over", ErrLockLost)

// lose is the one way in which a term is lost. It returns the function that releases what is left of the lease, and logs message
// unless it is "". The caller holds Lock.mu, and must call the result when it has released it.
func (t *term) lose(why error, message string) (then func()) {
	timeout := t.l.timeout() // The timeout is read first, because late answers that follow the loss raise it.
	if !t.end(lost, why) {
		return func() {}
	}
	// With a lock delay nobody may follow before the work has stopped, which Unlock says, or the TTL has ended.
	m, delayed := t.l.m, t.lease.witness != nil
	if delayed {
		// In Redis the TTL has begun when the renewal arrived, and not when it was sent.
		t.releaseAt = t.until.Mono().Add(quorum.Drift(t.l.opts.expiry, m.cfg.DriftFactor) + timeout)
		m.schedule.Set(&t.entry, t.releaseAt, 0)
	}
	return func() {
		if !delayed {
			m.abandon(m.ctx, t.lease, timeout)
		}
		// If another store decides who leads, the candidate logs what the loss means.
		if message != "" && !t.lease.exchange.request().IsSecondary {
			m.logAside(m.cfg.Logger, message, "key", t.l.key, "reason", why.Error())
		}
	}
}
