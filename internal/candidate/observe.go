package candidate

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/hook"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// observations are what a candidate remembers of the election. Candidate.mu guards them.
type observations struct {
	// holder is the last observed term, even after that term has ended.
	holder Holder

	// transitions is the last known LeaderTransitions, or -1 if no term is known.
	transitions int

	// An attempt whose reply was lost may have acquired the lease. uncertainSince is the AcquireTime of the first such attempt, and
	// uncertainUntil is when the lease of the last such attempt would expire.
	uncertainSince, uncertainUntil time.Time
}

// Read returns who holds the lease of an election, for a process that does not take part in it.
func Read(ctx context.Context, m *redlock.Manager, keys Keys) (Holder, error) {
	return decode(m.Holder(ctx, keys.Lease))
}

// Read returns who holds the lease. If Redis has lost data, it begins a lock delay of this duration.
func (c *Candidate) Read(ctx context.Context, leaseDuration time.Duration) (Holder, error) {
	s, err := c.read(ctx, leaseDuration, wire.Request{})
	return s.Holder, err
}

// RecordTerm records that there has been a term whose epoch is atMost or lower. c then notices if Redis has forgotten that term.
func (c *Candidate) RecordTerm(atMost uint64) { leases.RecordLease(c.witness, atMost) }

// RecordLeader records that h leads, which may be this candidate. It reports whether the term is a new one.
func (c *Candidate) RecordLeader(h Holder) (isNew bool) {
	c.mu.Lock()
	before := c.observed.holder
	c.observed.holder, c.observed.transitions = h, h.LeaderTransitions
	c.mu.Unlock()
	isNew = !h.SameTerm(before)
	if isNew && before.Held() && c.Metrics != nil {
		c.Metrics.CountTransition()
	}
	return isNew
}

func (c *Candidate) lastTransitions() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.observed.transitions
}

// ReadTransitions returns the LeaderTransitions of the last term of a lease that is free, or -1 if it was never held.
func (c *Candidate) ReadTransitions(ctx context.Context) (int, error) {
	if c.counterKey == "" {
		return c.lastTransitions(), nil
	}
	epoch, err := c.cfg.Manager.LastToken(ctx, c.counterKey)
	c.mu.Lock()
	defer c.mu.Unlock()
	if epoch > 0 {
		c.observed.transitions = transitions(epoch, max(c.observed.transitions, 0))
	}
	return c.observed.transitions, err
}

func (c *Candidate) recordAttempt(t *Term, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	o := &c.observed
	if err == nil || IsContended(err) {
		o.uncertainSince, o.uncertainUntil = time.Time{}, time.Time{}
		return
	}
	if o.uncertainSince.IsZero() {
		o.uncertainSince = t.metadata.first.AcquireTime
	}
	o.uncertainUntil = time.Now().Add(t.leaseDuration)
}

// IsOwn reports whether h is the latest term of this candidate, which may have ended, or an attempt of it whose reply was lost.
func (c *Candidate) IsOwn(h Holder) bool {
	if t := c.latest.Load(); t != nil && h.SameTerm(t.Holder()) {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	o := &c.observed
	return h.HolderIdentity == c.Identity && !h.AcquireTime.Before(o.uncertainSince) && time.Now().Before(o.uncertainUntil)
}

// Watch returns a Watch that also wakes when the leader advertises another value. Where releases cannot be received, it wakes at
// least once in each period.
func Watch(m *redlock.Manager, keys Keys, period time.Duration) *redlock.Watch {
	w := m.Watch(keys.Lease)
	w.Poll, w.Metadata = beforeJitter(period), true
	return w
}

// Subscribe calls wake when the lease has been released, or may have been. wake must not block.
func (c *Candidate) Subscribe(wake func()) hook.Subscription {
	return leases.Subscribe(c.witness, wake)
}

// RetryAfter returns a random time from two thirds of period to all of it, so that candidates that began together drift apart.
func RetryAfter(period time.Duration) time.Duration { return backoff.Jittered(beforeJitter(period)) }

// beforeJitter returns two thirds of period, because backoff.Jittered and redlock.Watch add up to 50%.
func beforeJitter(period time.Duration) time.Duration { return max(period*2/3, 1) }

// Follow calls read whenever the lease may have changed: at least once per leaseDuration while somebody leads, and once per
// retryPeriod otherwise. It returns the error of ctx, or redlock.ErrClosed.
func Follow(ctx context.Context, w *redlock.Watch, leaseDuration, retryPeriod time.Duration, read func() (Holder, error)) error {
	var wait, whileVacant time.Duration
	for {
		switch h, err := read(); {
		case err != nil:
			wait = RetryAfter(retryPeriod)
		case h.Held():
			wait, whileVacant = min(h.TTL, leaseDuration), 0
		default: // Redis announces no acquisition. The next one usually comes at once, so the first polls are quick.
			whileVacant = min(2*whileVacant+5*time.Millisecond, retryPeriod)
			wait = whileVacant
		}
		if err := w.Wait(ctx, wait); err != nil {
			return err
		}
	}
}
