package candidate

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// This file is for OrLease, where a Kubernetes Lease decides the terms. Redis then has only a copy of each term.

// HasEpochs reports whether the terms of this candidate have an epoch.
func (c *Candidate) HasEpochs() bool { return c.counterKey != "" }

// NextEpoch returns an epoch above a.Floor, Config.FenceFloor, and all that this candidate has seen in Redis. It does not ask Redis.
func (c *Candidate) NextEpoch(ctx context.Context, a Attempt) (uint64, error) {
	if !c.HasEpochs() {
		return 0, nil
	}
	floor, err := c.floor(max(a.Floor, leases.Floor(c.witness)), a.FloorTimeout)(ctx)
	switch {
	case err != nil:
		return 0, fmt.Errorf("reading the fence floor: %w", err)
	case floor >= math.MaxInt64:
		return 0, fmt.Errorf("the epoch after %d is too high: lower it in the FenceFloor or on the Lease", floor)
	default:
		return floor + 1, nil
	}
}

// NewTerm returns a term that the Kubernetes Lease has decided. The caller must set its Lease.
func (c *Candidate) NewTerm(a Attempt, epoch uint64, began time.Time, wasReserved bool) *Term {
	t := c.newTerm(&a, began, true)
	t.Epoch, t.metadata.isPinned = epoch, c.endChallenge(wasReserved)
	return t
}

// Secondary returns the Request that tells Redis that it does not decide this election. place may be nil.
func (c *Candidate) Secondary(place *wire.Place) wire.Request {
	return wire.Request{IsSecondary: true, LeaseName: c.LeaseName, Place: place}
}

// Copy is a term in Redis.
type Copy struct{ InRedis }

// Locate returns where a follower can check that c has ended, or why it could not.
func (c *Copy) Locate() (wire.Place, error) { return leases.Locate(c.Lock) }

// FirstMetadata returns the metadata with which t has begun, as Redis stores it.
func (t *Term) FirstMetadata() string { return t.metadata.first.encode() }

// Copy stores t in Redis with this metadata. It first ends a term that a crashed instance of this container has left there. If
// IsContended is true of the error, Redis has another term.
func (t *Term) Copy(ctx context.Context, metadata string) (*Copy, error) {
	if err := t.candidate.EndCrashedTerm(ctx, t.leaseDuration, true); err != nil { // Redis may have been away when this term began.
		return nil, err
	}
	request := t.candidate.Secondary(nil)
	request.Rank, request.HasRank, request.Copy = t.rank().score(), true, &wire.CopyRequest{Epoch: t.Epoch, Began: t.began}
	return t.candidate.copy(ctx, t.leaseDuration, metadata, request)
}

// CheckVacancy acquires the lease in Redis and releases it. Success shows that the copy of the last leader has ended.
func (c *Candidate) CheckVacancy(ctx context.Context, ttl time.Duration, request wire.Request) error {
	request.Copy = &wire.CopyRequest{Began: time.Now(), IsVacancyCheck: true}
	check, err := c.copy(ctx, ttl, "", request)
	if err != nil {
		return err
	}
	_ = check.Release(ctx, redlock.EndReleased, wire.Ending{Effect: wire.DropEntry}) // The Manager repeats a failed release.
	return nil
}

func (c *Candidate) copy(ctx context.Context, ttl time.Duration, metadata string, request wire.Request) (*Copy, error) {
	lock := c.newLock(&Attempt{LeaseDuration: ttl}, redlock.WithMetadata(metadata))
	if _, err := leases.Acquire(ctx, lock, lock.TryLock, request); err != nil {
		return nil, err
	}
	return &Copy{InRedis{lock}}, nil
}
