package election

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// Leader describes a term of leadership to others. The zero Leader means that nobody leads.
type Leader struct {
	// Identity is the name of the candidate that leads.
	Identity string

	// Epoch is the epoch of its term. It is 0 with a Redlock Manager, unless the leader has Config.QuorumFencing.
	Epoch uint64

	// Advertised is what the leader advertises: see Config.Advertise and Elector.Proclaim.
	Advertised string

	// Since is when the term began, by the leader's clock, in whole seconds.
	Since time.Time

	// Transitions is the number of terms before this one. Without epochs, or with those of a Volatile Manager, it is the leader's own count.
	Transitions int

	// Priority is the leader's Config.Priority, and Unable says that its Config.CanWork fails. Pinned says that it was named by
	// RequestHandover: it then keeps this term against any Priority.
	Priority       int
	Unable, Pinned bool
}

// ReadLeader reads from Redis who leads, also without Run. If Redis has lost data or failed over, that begins the lock delay.
func (e *Elector) ReadLeader(ctx context.Context) (Leader, error) {
	h, err := e.candidate.Read(ctx, e.cfg.LeaseDuration)
	return leaderOf(h), err
}

// NoteTerm tells a candidate of a term that it has not observed, and whose epoch is atMost or lower, so that it notices if Redis
// forgets that term: see redlock.Witness.NoteLease.
func (e *Elector) NoteTerm(atMost uint64) { e.candidate.RecordTerm(atMost) }

func leaderOf(h candidate.Holder) Leader {
	return Leader{
		Identity: h.HolderIdentity, Epoch: h.Epoch, Advertised: h.Advertised, Since: h.AcquireTime, Transitions: h.LeaderTransitions,
		Priority: h.Priority, Unable: h.Unable, Pinned: h.Pinned,
	}
}

// isTerm reports whether l shows t, whatever it advertises, and whatever its rank is.
func (l Leader) isTerm(t *term) bool {
	own := leaderOf(t.Holder())
	own.Advertised, own.Unable, own.Pinned = l.Advertised, l.Unable, l.Pinned
	return l.equal(own)
}

// equal reports whether both show the same term with the same advertised value and rank.
func (l Leader) equal(other Leader) bool {
	l.Since, other.Since = l.Since.UTC(), other.Since.UTC()
	return l == other
}
