package election

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/record"
	"github.com/ndyakov/go-redlock/redlock"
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
}

// ReadLeader reads from Redis who leads, also without Run. If Redis has lost data or failed over, that begins the lock delay.
func (e *Elector) ReadLeader(ctx context.Context) (Leader, error) {
	h, held, err := e.candidate.Holder(ctx, e.cfg.LeaseDuration)
	if !held {
		return Leader{}, err
	}
	return leaderOf(h), nil
}

// NoteTerm tells a candidate of a term that it has not observed, and whose epoch is atMost or lower, so that it notices if Redis
// forgets that term: see redlock.Witness.NoteLease.
func (e *Elector) NoteTerm(atMost uint64) { e.candidate.NoteLease(atMost) }

// leaderOf reads what a leader has stored with its lease.
func leaderOf(h redlock.Holder) Leader {
	r := record.Decode(h, h.TTL)
	return Leader{
		Identity:    r.HolderIdentity,
		Epoch:       h.FencingToken,
		Advertised:  record.Advertised(h.Metadata),
		Since:       r.AcquireTime.Time,
		Transitions: r.LeaderTransitions,
	}
}

func (l Leader) sameTerm(other Leader) bool {
	return l.Identity == other.Identity && l.Epoch == other.Epoch &&
		l.Transitions == other.Transitions && l.Since.Unix() == other.Since.Unix()
}

// equal reports whether both show the same term with the same advertised value.
func (l Leader) equal(other Leader) bool {
	return l.sameTerm(other) && l.Advertised == other.Advertised
}

// observation is what a candidate has observed of the election. Elector.mu guards its fields.
type observation struct {
	leader Leader // of the latest term, also after its end
	vacant bool   // nobody leads
}

// noteLeader notes that l leads, which may be this candidate.
func (e *Elector) noteLeader(l Leader) {
	e.mu.Lock()
	before := e.observed.leader
	e.observed.leader, e.observed.vacant = l, false
	e.notifier.notify(l)
	e.mu.Unlock()
	if l.sameTerm(before) {
		return
	}
	if before.Identity != "" {
		e.metrics.CountTransition()
	}
	e.logger.V(1).Info("New leader", "leader", l.Identity, "epoch", l.Epoch)
}

// isOwnTerm reports whether l is the latest term of this candidate.
func (e *Elector) isOwnTerm(l Leader) bool {
	t := e.term.Load()
	return t != nil && l.sameTerm(t.leader)
}

// noteVacancy notes that nobody leads.
func (e *Elector) noteVacancy() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.observed.vacant = true
	e.notifier.notify(Leader{})
}

// noteAdvertised notes what this candidate advertises in t, unless t has ended.
func (e *Elector) noteAdvertised(t *term, value string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if t.endedAt.Load() == nil { // noteVacancy comes after endedAt is set, and waits for e.mu
		e.observed.leader.Advertised = value
		e.notifier.notify(e.observed.leader)
	}
}

func (e *Elector) lastObserved() observation {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.observed
}

// lastTransitions returns the LeaderTransitions of the latest observed term, -1 if there was none.
func (e *Elector) lastTransitions() int {
	if l := e.lastObserved().leader; l.Identity != "" {
		return l.Transitions
	}
	return -1
}
