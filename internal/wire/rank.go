package wire

import (
	"context"
	"strconv"
	"sync/atomic"
)

// Standing carries the rank of a candidate, and what it has in another store, to the lease and the scripts in Delayed, and their
// answers back. It travels in the context of one read, acquisition or release, because none of this is part of the API of leases. A
// nil *Standing has no rank.
type Standing struct {
	Rank       int64 // higher is better
	HasYielded bool  // it has left the free lease to better candidates for long enough

	Backing *Backing // of the lease that is acquired; may be nil
	IsFirst bool     // the other store has never had a leader, so a Redis without any epoch needs no lock delay

	// Result is what the history says of the term that is released, instead of a reason: letters, digits and spaces. It may be "".
	Result string

	Better    atomic.Int32 // better ranks that a node knows of; after an acquisition, only if they have refused it
	Reserved  atomic.Bool  // the lease was reserved for this candidate
	Requested atomic.Bool  // its holder has been asked to release it
}

// These Results are not stored.
const (
	NoRun     = "no run"    // the history drops the term
	Forgotten = "forgotten" // the history is deleted: see end_entry in lib/history.lua
)

type standingKey struct{}

// WithStanding returns a context with s.
func WithStanding(ctx context.Context, s *Standing) context.Context {
	return context.WithValue(ctx, standingKey{}, s)
}

// StandingFrom returns the Standing of ctx, or nil.
func StandingFrom(ctx context.Context) *Standing {
	s, _ := ctx.Value(standingKey{}).(*Standing)
	return s
}

// Note takes the answer of a node.
func (s *Standing) Note(r Report) {
	if s == nil {
		return
	}
	if int32(r.Better) > s.Better.Load() {
		s.Better.Store(int32(r.Better))
	}
	if r.Reserved {
		s.Reserved.Store(true)
	}
}

func (s *Standing) args() (rank string, hasYielded, isFirst bool) {
	if s == nil {
		return "", false, false
	}
	return strconv.FormatInt(s.Rank, 10), s.HasYielded, s.IsFirst
}
