package election

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// Leader describes an election's leader. The zero Leader means that there is no leader.
type Leader struct {
	// Identity is the leader's name.
	Identity string

	// Epoch is the epoch of its term. It is 0 with a Redlock Manager, unless the leader has Config.QuorumFencing.
	Epoch uint64

	// Advertised is what the leader advertises: see Config.Advertise and Elector.Proclaim.
	Advertised string

	// Since is when the term began, by the leader's clock, in whole seconds.
	Since time.Time

	// Transitions is the number of terms before this one. Without epochs, or with those of a Volatile Manager, it is the leader's own count.
	Transitions int

	// Priority is the leader's Config.Priority, and Unable means that its Config.CanWork fails. Pinned means that RequestHandover named
	// this leader, so it keeps this term regardless of Priority.
	Priority       int
	Unable, Pinned bool
}

// ReadLeader reads the current leader from Redis, even without Run. If Redis has lost data or failed over, the read starts the lock delay.
func (e *Elector) ReadLeader(ctx context.Context) (Leader, error) {
	h, err := e.candidate.Read(ctx, e.cfg.LeaseDuration)
	return leaderOf(h), err
}

// NoteTerm tells a candidate about an unobserved term whose epoch is atMost or lower, so that the candidate notices if Redis loses that
// term.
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
