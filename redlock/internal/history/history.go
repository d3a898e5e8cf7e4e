// Package history merges what the nodes know of the last terms of a lease. It does no I/O and reads no clock.
package history

import (
	"cmp"
	"slices"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// A script ends an entry with one of these reasons if its holder has not ended it.
const gone, expired = "gone", "expired"

// certainty orders the copies of an entry: a node that has lost the lease may be wrong about its end.
type certainty int

const (
	lostHere certainty = iota
	running
	ranOut
	endedByHolder
)

func certaintyOf(e wire.Entry) certainty {
	switch e.Reason {
	case gone:
		return lostHere
	case "":
		return running
	case expired:
		return ranOut
	default:
		return endedByHolder
	}
}

// Merge returns the terms in the lists of the nodes, the oldest first. It leaves out those that ended at oldest or earlier, in ms
// since 1970. An entry that its holder has not ended must be in needed lists: otherwise it was only an attempt.
func Merge(lists [][]wire.Entry, needed int, oldest int64) (terms []wire.Entry) {
	byID := make(map[string][]wire.Entry)
	for _, e := range slices.Concat(lists...) {
		byID[e.ID] = append(byID[e.ID], e)
	}
	for _, copies := range byID {
		e := slices.MaxFunc(copies, func(a, b wire.Entry) int {
			return cmp.Or(cmp.Compare(certaintyOf(a), certaintyOf(b)), cmp.Compare(a.Fence, b.Fence), cmp.Compare(a.End, b.End))
		})
		if e.Reason != "" {
			e.End = max(e.End, e.Start)
		}
		if (len(copies) >= needed || certaintyOf(e) == endedByHolder) && (e.Reason == "" || e.End > oldest) {
			terms = append(terms, e)
		}
	}
	fenced := !slices.ContainsFunc(terms, func(e wire.Entry) bool { return e.Fence == 0 })
	slices.SortFunc(terms, func(a, b wire.Entry) int {
		if fenced && a.Fence != b.Fence {
			return cmp.Compare(a.Fence, b.Fence)
		}
		return cmp.Compare(a.Start, b.Start)
	})
	for i := range len(terms) - 1 {
		if e := &terms[i]; e.Reason == "" { // Redis has lost the end of this term.
			e.End, e.Reason = terms[i+1].Start, gone
		}
	}
	return terms
}
