package redlock

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// StopRenewing stops automatic renewal of the current lease without releasing it. The lease is lost at the end of its validity, unless
// Extend or Unlock comes first. The Lock's next lease is renewed again.
func (l *Lock) StopRenewing() {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.latestTerm()
	t.autoRenew = false
	if r := t.renewal; r != nil && r.automatic {
		r.finish(t, ErrInconclusive)
	}
	if t.renewal == nil {
		t.limitEarlier(0) // Late confirmations no longer count.
	}
	t.reschedule()
}

// advanceRenewal continues the renewal, or begins an automatic one that is due. The caller holds Lock.mu, and must call
// the function that is returned, if any, when it has released it. The same goes for all functions here that return one.
func (t *term) advanceRenewal(now boottime.Instant) (then func()) {
	l, r := t.l, t.renewal
	closing := l.m.ctx.Err() != nil
	switch {
	case r == nil && !closing && t.autoRenew && !now.Mono().Before(t.renewAt.Add(-t.renewSlack)):
		t.renewal = &renewal{ttl: l.opts.expiry, automatic: true, retryFor: MaxExpiry}
		if l.opts.deadline {
			t.renewal.retryFor = l.opts.renewDeadline
		}
		return t.startAttempt(now)
	case r == nil || now.Mono().Before(r.dueAt):
		return nil
	case r.attempt != nil:
		return t.handleTimeout(now)
	case closing:
		r.finish(t, ErrClosed)
		return nil
	case r.confirmed && now.Mono().Sub(r.begin) >= l.m.cfg.OperationTimeout:
		r.finish(t, ErrInconclusive)
		return nil
	case !r.confirmed && now.Sub(t.from) >= r.retryFor:
		return l.loseByRenewal(t, r)
	default:
		return t.startAttempt(now)
	}
}

// startAttempt begins an attempt, and returns the function that sends it. The attempt must succeed within the validity
// that the lease has now, not within the one that it would get, and within retryFor. The caller holds Lock.mu.
func (t *term) startAttempt(now boottime.Instant) (send func()) {
	l, r := t.l, t.renewal
	left := t.capValidity(now, l.m.Validity(r.ttl))
	if left <= 0 {
		return t.expire()
	}
	within := min(left, l.m.cfg.OperationTimeout)
	if rest := r.retryFor - now.Sub(t.from); rest > 0 {
		within = min(within, rest)
	}
	r.dueAt = now.Mono().Add(within)
	if r.begin.IsZero() {
		r.begin = now.Mono()
	}
	t.removeExpired(now)
	t.limitEarlier(r.ttl)
	a := t.newAttempt(now, r.ttl)
	r.attempt, r.confirmed = a, false
	t.lease.renewSent(now, r.ttl)
	t.unanswered = append(t.unanswered, a)
	return func() {
		for i := range a.commands {
			l.m.peers[i].Submit(&a.commands[i])
		}
	}
}

// decide ends the attempt if the answers so far decide it. The caller holds Lock.mu.
func (t *term) decide(now boottime.Instant) (then func()) {
	r := t.renewal
	a := r.attempt
	switch a.votes.Verdict() {
	case quorum.Granted:
		if a.trustedTTL() >= a.ttl {
			return t.renewed(a, now)
		}
		t.confirmShorter(a, now)
		if a.votes.Pending() == 0 {
			return t.retryForFullTTL(now)
		}
		return nil
	case quorum.Refused:
		return t.l.loseByRenewal(t, r)
	case quorum.Unknown:
		return t.handleInconclusive(now)
	default:
		return nil
	}
}

// decideLate judges an attempt again when a node answers after the attempt has ended, so that a slow Redis still renews the lease.
// The caller holds Lock.mu.
func (t *term) decideLate(a *renewAttempt) (then func()) {
	switch verdict := a.votes.Verdict(); {
	case !a.from.After(t.from): // This attempt or a later one has counted already.
	case verdict == quorum.Refused:
		return t.lose(a.votes.error("extend", t.l.key, ErrLockLost), "Lease lost: it is gone")
	case verdict != quorum.Granted || a.trustedTTL() < a.ttl:
	case a.of == t.renewal:
		defer t.reschedule()
		return t.renewed(a, boottime.Now())
	default:
		t.extendValidity(boottime.Now(), a.from, t.l.m.Validity(a.ttl))
		t.reschedule()
	}
	return t.heal(a)
}

// confirmShorter counts an attempt that a majority has confirmed, but that an earlier one with a shorter TTL may follow. The
// attempt waits for the other nodes, which may allow the full TTL, for a part of the validity. The caller holds Lock.mu.
func (t *term) confirmShorter(a *renewAttempt, now boottime.Instant) {
	valid := t.l.m.Validity(a.trustedTTL())
	if a.votes.Refused > 0 { // A node that has refused may be one that had the lease for longer.
		t.capValidity(a.from, valid)
	}
	t.extendValidity(now, a.from, valid)
	t.renewal.dueAt = earlier(t.renewal.dueAt, now.Mono().Add(valid/3))
}

// retryForFullTTL ends an attempt that a majority has confirmed, but that an earlier one with a shorter TTL may follow.
// Another attempt begins soon. For Extend it is a part of the same renewal. The caller holds Lock.mu.
func (t *term) retryForFullTTL(now boottime.Instant) (then func()) {
	r := t.renewal
	a := r.attempt
	if r.automatic {
		t.scheduleRenewal(a.from, a.trustedTTL())
		t.l.reporter.renewed(t)
		r.finish(t, nil)
	} else {
		r.votes, r.attempt, r.confirmed = &a.votes, nil, true
		r.dueAt = now.Mono().Add(min(t.l.renewRetryDelay(), t.l.m.cfg.OperationTimeout/10))
	}
	return t.heal(a)
}

// handleTimeout ends the attempt when its time is up, so that another one can look for a new primary. The caller holds Lock.mu.
func (t *term) handleTimeout(now boottime.Instant) (then func()) {
	m, r := t.l.m, t.renewal
	a := r.attempt
	bound := m.cfg.OperationTimeout
	last := a.from.Mono().Add(2 * bound)
	if r.retryFor > 0 {
		last = earlier(last, t.from.Mono().Add(r.retryFor))
	}
	later := earlier(transport.LastSent(a.commands).Add(bound), last)
	if later.After(now.Mono()) && a.votes.Verdict() != quorum.Granted {
		r.dueAt = later // A command was sent late, and gets more time.
		return nil
	}
	waited := min(bound, now.Sub(a.from))
	whyUnanswered := func(node int) error {
		if err := r.previousError(node); err != nil && waited < bound {
			return err
		}
		return transport.NoAnswerTo(&a.commands[node], waited)
	}
	switch a.votes.Close(whyUnanswered) {
	case quorum.Refused:
		return t.l.loseByRenewal(t, r)
	case quorum.Granted:
		return t.retryForFullTTL(now)
	}
	return t.handleInconclusive(now)
}

// renewed ends a renewal that succeeded, and heals the nodes that do not have the lease. The caller holds Lock.mu.
func (t *term) renewed(a *renewAttempt, now boottime.Instant) (then func()) {
	l := t.l
	if !t.extendValidity(now, a.from, l.m.Validity(a.ttl)) {
		return t.expire()
	}
	t.scheduleRenewal(a.from, a.ttl)
	l.reporter.renewed(t)
	t.renewal.finish(t, nil)
	return t.heal(a)
}

// scheduleRenewal sets when the next automatic renewal is due, for a lease that has had ttl since from. After Extend, that may
// be less than the usual TTL. The caller holds Lock.mu.
func (t *term) scheduleRenewal(from boottime.Instant, ttl time.Duration) {
	o := &t.l.opts
	if !t.autoRenew {
		return
	}
	every := o.renewEvery
	if ttl < o.expiry {
		every = min(every, t.l.m.Validity(ttl)/3)
	}
	t.renewAt, t.renewSlack = from.Mono().Add(every), every/32
}

// handleInconclusive ends an attempt that too few nodes answered. Another one follows until retryFor has passed. The caller
// holds Lock.mu.
func (t *term) handleInconclusive(now boottime.Instant) (then func()) {
	l, r := t.l, t.renewal
	a := r.attempt
	r.votes, r.attempt = &a.votes, nil
	age := now.Sub(t.from)
	switch {
	case l.m.ctx.Err() != nil:
		r.finish(t, ErrClosed)
	case age < r.retryFor:
		r.dueAt = now.Mono().Add(min(l.renewRetryDelay(), r.retryFor-age))
		l.reporter.missed(t, a, now)
		return t.heal(a)
	default:
		return l.loseByRenewal(t, r)
	}
	return nil
}

// loseByRenewal ends t as lost because r failed, and releases what is left of the lease. The caller holds Lock.mu.
func (l *Lock) loseByRenewal(t *term, r *renewal) (then func()) {
	if r.attempt != nil {
		r.votes, r.attempt = &r.attempt.votes, nil
	}
	message := "" // Extend returns the error, so its loss is not logged.
	if r.automatic {
		message = "Lease lost: it could not be renewed"
	}
	return t.lose(r.votes.error("extend", l.key, ErrLockLost), message)
}

// renewRetryDelay returns the time between two attempts of a renewal.
func (l *Lock) renewRetryDelay() time.Duration {
	return backoff.Jittered(min(l.m.cfg.RetryDelay, l.opts.expiry/50))
}
