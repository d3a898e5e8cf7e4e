// Package members decides from the lists of the nodes who is a member of a group. It does no I/O and reads no clock.
package members

import (
	"maps"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
)

// Listing is the entry of a member on one node.
type Listing struct {
	ID       string
	Number   uint64 // A member's later announcement has a higher number.
	Metadata string
	TTL      time.Duration
}

// Tally combines the lists of all nodes.
type Tally struct {
	votes  *quorum.Votes
	latest map[string]Listing // Each ID has its latest announcement on any node.
	listed map[string]int     // Each ID is listed on so many nodes.
}

// NewTally returns a Tally that counts in votes which nodes have answered.
func NewTally(votes *quorum.Votes) *Tally {
	return &Tally{votes, make(map[string]Listing), make(map[string]int)}
}

// Count adds the list of one node, and reports whether the answers of the other nodes cannot change the result.
func (t *Tally) Count(node int, list []Listing, err error) (enough bool) {
	for _, l := range list {
		t.listed[l.ID]++
		if known, ok := t.latest[l.ID]; !ok || l.Number > known.Number {
			t.latest[l.ID] = l
		}
	}
	if verdict := t.votes.Count(node, true, err); verdict != quorum.Granted {
		return verdict != quorum.Undecided
	}
	majority := quorum.Of(t.votes.Size)
	for _, n := range t.listed {
		if n < majority && n+t.votes.Pending() >= majority {
			return false
		}
	}
	return true
}

// Members returns those that a majority of the nodes lists, in the order of their IDs, each with its latest announcement on any node.
func (t *Tally) Members() (members []Listing) {
	for _, id := range slices.Sorted(maps.Keys(t.latest)) {
		if t.listed[id] >= quorum.Of(t.votes.Size) {
			members = append(members, t.latest[id])
		}
	}
	return members
}
