package redlock

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
)

// Extend renews the lease once, with a TTL of ttl from now. Later renewals still use the Lock's TTL. Extend never recreates a lease that a
// majority says it no longer has.
//
// WithLockDelay and Config.RestartGuard wait for one TTL of the Lock after data loss. With either, a longer ttl is capped at that TTL, so
// that the lease cannot outlast the wait. ValidUntil returns the result.
//
// It returns nil when a majority has renewed the lease for ttl at least. Otherwise the error is
//   - ErrNotHeld if there is no lease;
//   - ErrLockLost, usually in a *QuorumError, if the lease is lost. It is also lost if too few nodes respond, unless WithRenewDeadline is
//     set: then Extend retries until the deadline;
//   - ErrInconclusive if the lease is still held, but ctx ended first, or an unanswered earlier Extend may still shorten
//     the lease.
func (l *Lock) Extend(ctx context.Context, ttl time.Duration) error {
	if l.invalid != nil {
		return l.invalid
	}
	if err := checkTTL("ttl", ttl, l.m.cfg.DriftFactor); err != nil {
		return err
	}
	if err := l.m.beginOperation(ctx); err != nil {
		return failed("extend", l.key, err)
	}
	defer l.m.endOperation()
	t, s := l.current()
	if s != held {
		return failed("extend", l.key, s.cause())
	}
	if l.opts.witness != nil || l.m.cfg.RestartGuard {
		ttl = min(ttl, l.opts.expiry)
	}
	done := make(chan struct{})
	r := &renewal{ttl: ttl, retryFor: l.opts.renewDeadline, done: done}
	for other := l.beginRenewal(t, r); other != nil; other = l.beginRenewal(t, r) {
		select { // Renewals take turns, because a shorter one must not overtake a longer one.
		case <-other:
		case <-ctx.Done():
			return failed("extend", l.key, errors.Join(ErrInconclusive, ctx.Err()))
		}
	}
	select {
	case <-done:
		return l.renewalError(t, r)
	case <-ctx.Done():
		l.abandonRenewal(t, r, ctx.Err())
		<-done
		return l.renewalError(t, r)
	case <-l.m.ctx.Done():
		return failed("extend", l.key, ErrClosed)
	}
}

// renewal renews a term. It makes one attempt, or more if too few nodes answer. Its fields are guarded by Lock.mu.
type renewal struct {
	ttl       time.Duration
	automatic bool

	// An inconclusive attempt is repeated until retryFor has passed since the last successful renewal.
	retryFor time.Duration

	begin     time.Time     // The first attempt began at this time.
	attempt   *renewAttempt // attempt is nil between two attempts.
	dueAt     time.Time     // At this time the attempt times out, or the next one begins.
	votes     *votes        // votes has the answers to the last attempt that has ended.
	confirmed bool          // A majority has the lease, but perhaps for less than ttl.

	done chan struct{} // done is closed when the renewal ends. It is nil if nobody waits.
	err  error         // err is set when the renewal ends.
}

// lastVotes returns the answers to the last attempt that has ended, or else to the first one. It returns nil before the first
// attempt. r may be nil.
func (r *renewal) lastVotes() *votes {
	switch {
	case r == nil:
		return nil
	case r.votes == nil && r.attempt != nil:
		return &r.attempt.votes
	default:
		return r.votes
	}
}

// previousError returns the error with which a node answered the previous attempt, or nil. If the current attempt is cut short, that
// error is the real cause, and a timeout would hide it.
func (r *renewal) previousError(node int) error {
	if r.votes == nil || !r.votes.Nodes[node].Answered {
		return nil
	}
	return r.votes.Nodes[node].Err
}

// finish ends r. The caller holds Lock.mu.
func (r *renewal) finish(t *term, err error) {
	if t.renewal == r {
		t.renewal = nil
	}
	r.votes = r.lastVotes()
	r.attempt, r.err = nil, err
	if err != nil && t.autoRenew {
		t.renewAt = time.Now() // r may have shortened the validity, so the usual time may be too late.
	}
	if observe := t.l.opts.onRenewal; observe != nil && !r.begin.IsZero() && (err == nil || t.state == lost) {
		observe(time.Since(r.begin))
	}
	if r.done != nil {
		close(r.done)
		r.done = nil
	}
}

// beginRenewal begins r, and returns nil. If another renewal is in progress it returns a channel that is closed when
// that one has ended.
func (l *Lock) beginRenewal(t *term, r *renewal) (other <-chan struct{}) {
	l.mu.Lock()
	if o := t.renewal; o != nil {
		if o.done == nil {
			o.done = make(chan struct{})
		}
		done := o.done
		l.mu.Unlock()
		return done
	}
	if t.state != held {
		r.finish(t, t.state.cause())
		l.mu.Unlock()
		return nil
	}
	t.renewal = r
	send := t.startAttempt(boottime.Now())
	t.reschedule()
	l.mu.Unlock()
	send()
	return nil
}

// renewalError returns the error of r for the caller of Extend.
func (l *Lock) renewalError(t *term, r *renewal) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case r.err == nil:
		return nil
	case r.votes == nil: // Nothing was sent.
		return failed("extend", l.key, r.err)
	default:
		return r.votes.error("extend", l.key, r.err)
	}
}

// abandonRenewal ends r because its caller no longer waits.
func (l *Lock) abandonRenewal(t *term, r *renewal, why error) {
	l.mu.Lock()
	if t.renewal != r {
		l.mu.Unlock()
		return
	}
	then := func() {}
	if r.attempt != nil {
		verdict := r.attempt.votes.Close(func(node int) error { return cmp.Or(r.previousError(node), why) })
		r.votes = &r.attempt.votes
		if verdict != quorum.Granted && r.retryFor == 0 {
			then = l.loseByRenewal(t, r)
		}
	}
	if t.state == held && (r.retryFor > 0 || r.confirmed || r.votes != nil && r.votes.Verdict() == quorum.Granted) {
		r.finish(t, ErrInconclusive)
		t.reschedule()
	}
	l.mu.Unlock()
	then()
}
