package kubelock

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/kube/orlease"
	"github.com/ndyakov/go-redlock/internal/outage"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// This file has the parts of an orLeaseTerm that its mutex guards. None of them does I/O.

// lifetime says whether a term has ended, and why. Reading ctx and lost needs no mutex.
type lifetime struct {
	// ctx ends with the term. Its cause is a candidate.Loss, or redlock.ErrNotHeld after a release.
	ctx    context.Context
	cancel context.CancelCauseFunc

	// lost is closed by a loss, and not by a release.
	lost chan struct{}

	// expiry fires at the end of the validity at the latest.
	expiry *time.Timer
}

func newLifetime(expiry *time.Timer) lifetime {
	ctx, cancel := context.WithCancelCause(context.Background())
	return lifetime{ctx: ctx, cancel: cancel, lost: make(chan struct{}), expiry: expiry}
}

// end ends the term. Only the first cause counts.
func (l *lifetime) end(cause error) {
	l.cancel(cause)
	l.expiry.Stop()
}

// lose ends the term as lost, unless it has ended.
func (l *lifetime) lose(why candidate.Loss) {
	if l.ctx.Err() == nil {
		l.end(why)
		close(l.lost)
	}
}

// leaseState is what a leader knows of its Kubernetes Lease.
type leaseState struct {
	// claim is what every write says. It never has a mark, because each write chooses its own.
	claim kubelease.Claim

	// validUntil is when the last confirmed write expires. It only grows, until the term is shortened at its end.
	validUntil boottime.Instant

	// marked is the copy that the last sent write names. markValidUntil is zero until a write with that mark is confirmed.
	marked         orlease.CopyID
	markValidUntil boottime.Instant

	// mayBeMarked is true from the sending of a marked write until a write without a mark is confirmed.
	mayBeMarked bool

	renewal renewalStatus
}

// redisState is what a leader knows of its copy in Redis.
type redisState struct {
	// copy is the latest copy. It is nil before the first is stored, and after a release. copyID grows with each new copy.
	copy   *candidate.Copy
	copyID orlease.CopyID

	// place is where followers can check that the copy has ended. Without a place, the leader does not mark the Lease.
	place *wire.Place

	// metadata is stored with the next copy.
	metadata string

	// asksToStepDown says that a renewal has found a request to step down.
	asksToStepDown bool

	// otherSeenAt is when Redis last showed another term. Only renewRedis uses it, so it needs no mutex.
	otherSeenAt time.Time

	renewal renewalStatus
}

// isRenewed reports whether the renewals of the Lease succeed. A renewal that hangs has no error yet, but lets the Lease expire.
func (l *leaseState) isRenewed() bool { return l.renewal.err == nil && l.validUntil.Until() > 0 }

// marks reports whether the last sent write names the latest copy.
func (l *leaseState) marks(r *redisState) bool { return r.copy != nil && l.marked == r.copyID }

func (l *leaseState) validity(r *redisState, now time.Time) orlease.Validity {
	v := orlease.Validity{Lease: l.validUntil.Time().Sub(now)}
	if l.marks(r) {
		v.Mark, v.Copy = l.markValidUntil.Time().Sub(now), r.copy.ValidUntil().Sub(now)
	}
	return v
}

// renewalStatus has the result of the last renewal in one store.
type renewalStatus struct {
	err error
	log outage.Tracker
}

// record takes the result of a renewal, and returns what to log.
func (s *renewalStatus) record(err error, now time.Time) (news outage.News, lasted string) {
	if errors.Is(err, errRedisTaken) && !errors.Is(s.err, errRedisTaken) { // This cause needs another remedy, so it is logged at once.
		s.log = outage.Tracker{}
	}
	s.err = err
	return s.log.Record(err != nil, now)
}
