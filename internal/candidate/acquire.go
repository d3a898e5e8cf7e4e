package candidate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// Attempt describes the term that a driver asks for.
type Attempt struct {
	LeaseDuration time.Duration
	RenewDeadline time.Duration // Zero means the whole validity.
	RenewEvery    time.Duration // Zero means that the driver renews the lease.

	// FloorTimeout bounds a call of Config.FenceFloor. Zero means the LeaseDuration.
	FloorTimeout Timeout

	// Floor is a number that the epoch must exceed, besides that of Config.FenceFloor.
	Floor uint64

	// AwaitDelay waits for the end of a lock delay, which otherwise refuses the attempt.
	AwaitDelay bool

	// HasYielded says that the driver has already left the lease to better candidates: see YieldTime.
	HasYielded bool

	// Metadata is the record that client-go wants stored. Acquire fills in the times and the advertised value. Without it the lease
	// has the candidate's own identity and count of transitions.
	Metadata *Metadata
}

// Timeout is a duration, with the name by which the user knows it.
type Timeout struct {
	After time.Duration
	Name  string
}

// Acquire makes one attempt to acquire the lease. If IsContended is true of the error, somebody else has it, or may still have it.
// While the lease is free and a better candidate waits for it, Acquire waits too, for less than two RetryPeriods.
func (c *Candidate) Acquire(ctx context.Context, a Attempt) (*Term, error) {
	if wait := c.HeadStart(); wait > 0 && !a.HasYielded && !backoff.Sleep(ctx, wait) {
		return nil, ctx.Err()
	}
	var since time.Time // The wait counts from the first refusal because of a better rank.
	for hasYielded, pause := a.HasYielded, time.Millisecond; ; pause = min(2*pause, c.cfg.RetryPeriod/4) {
		t, better, err := c.attempt(ctx, &a, hasYielded)
		if err == nil || better == 0 || hasYielded {
			return t, err
		}
		if since.IsZero() {
			since = time.Now()
		}
		left := yieldTime(better, c.cfg.RetryPeriod) - time.Since(since)
		if hasYielded = left <= pause; !backoff.Sleep(ctx, min(pause, left)) { // Redis announces no acquisition, so this loop polls.
			return nil, err
		}
	}
}

// attempt returns a term, or an error and the number of better ranks that have refused it.
func (c *Candidate) attempt(ctx context.Context, a *Attempt, hasYielded bool) (_ *Term, better int, _ error) {
	t := c.newTerm(a, time.Now(), false)
	options := []redlock.LockOption{redlock.WithMetadata(t.FirstMetadata())}
	if c.cfg.FenceFloor != nil || a.Floor > 0 && c.HasEpochs() {
		options = append(options, redlock.WithFenceFloor(c.floor(a.Floor, cmp.Or(a.FloorTimeout, Timeout{a.LeaseDuration, "the TTL of the lease"}))))
	}
	t.Lock = c.newLock(a, options...)
	t.Lease = InRedis{t.Lock}
	try := t.Lock.TryLock
	if a.AwaitDelay {
		try = t.Lock.TryLockAfterDelay
	}
	request := wire.Request{Rank: t.metadata.first.score(), HasRank: !c.isJob && !c.isHoldingBack(), HasYielded: hasYielded}
	result, err := leases.Acquire(ctx, t.Lock, try, request)
	c.recordAttempt(t, err)
	if err != nil {
		return nil, result.Better, err
	}
	t.Epoch, t.metadata.isPinned = t.Lock.FencingToken(), c.endChallenge(result.Reserved && !c.isJob)
	return t, 0, nil
}

func (c *Candidate) newTerm(a *Attempt, began time.Time, isCopy bool) *Term {
	m := *cmp.Or(a.Metadata, &Metadata{HolderIdentity: c.Identity, LeaderTransitions: c.lastTransitions() + 1})
	m.LeaseDurationSeconds = int(math.Ceil(a.LeaseDuration.Seconds()))
	m.AcquireTime = began.Truncate(time.Second) // Readers get whole seconds, and SameTerm compares the times.
	m.Advertised, m.Rank, m.Ranked = c.cfg.Advertise, c.Rank(), !c.isJob
	m.Instance = c.Instance()
	m.IsCopy = isCopy
	return &Term{Election: c.Election, candidate: c, leaseDuration: a.LeaseDuration, began: began, metadata: newPublisher(m)}
}

func (c *Candidate) newLock(a *Attempt, more ...redlock.LockOption) *redlock.Lock {
	validity := c.cfg.Manager.Validity(a.LeaseDuration)
	options := []redlock.LockOption{
		redlock.WithExpiry(a.LeaseDuration),
		redlock.WithAttempts(1),
		redlock.WithLockDelay(c.witness),
		redlock.WithRenewDeadline(min(cmp.Or(a.RenewDeadline, validity), validity)),
	}
	if a.RenewEvery > 0 {
		options = append(options, redlock.WithAutoRenew(a.RenewEvery))
	}
	if c.counterKey != "" {
		options = append(options, redlock.WithQuorumFencing(c.counterKey))
	}
	if !c.cfg.NoHistory {
		options = append(options, redlock.WithIdentity(c.Identity))
	}
	lock := c.cfg.Manager.NewLock(c.Keys.Lease, append(options, more...)...)
	if c.Metrics != nil {
		leases.TimeRenewals(lock, c.Metrics.ObserveRenewal)
	}
	return lock
}

// floor returns a function for the higher of known and the result of Config.FenceFloor.
func (c *Candidate) floor(known uint64, timeout Timeout) func(context.Context) (uint64, error) {
	return func(ctx context.Context) (uint64, error) {
		if c.cfg.FenceFloor == nil {
			return known, nil
		}
		bounded, cancel := context.WithTimeout(ctx, timeout.After)
		defer cancel()
		floor, err := c.cfg.FenceFloor(bounded)
		if err != nil && bounded.Err() != nil && ctx.Err() == nil {
			// err is not wrapped: a DeadlineExceeded would say that the caller has given up.
			err = fmt.Errorf("Config.FenceFloor: no result within %s, %v: %v", timeout.Name, timeout.After, err)
		}
		if err != nil {
			return 0, floorError{err}
		}
		return max(floor, known), nil
	}
}
