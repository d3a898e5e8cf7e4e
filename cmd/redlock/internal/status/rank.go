package status

import (
	"fmt"
	"strings"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// DescribeRank returns a text such as "priority 5, pinned", or "" for the default rank.
func DescribeRank(r candidate.Rank) string {
	var parts []string
	if r.Priority != 0 {
		parts = append(parts, fmt.Sprint("priority ", r.Priority))
	}
	if r.Pinned {
		parts = append(parts, "pinned")
	}
	if r.Unable {
		parts = append(parts, "unable to work")
	}
	return strings.Join(parts, ", ")
}

// NeedsColumn reports whether a table gets the column RANK because of r. A pin alone adds it only to a wide table, because
// step-down --to also pins the leader of an election that has no priorities.
func NeedsColumn(r candidate.Rank, wide bool) bool {
	return r.Priority != 0 || r.Unable || r.Pinned && wide
}
