package main

import (
	"fmt"
	"strings"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// describeRank returns a text such as "priority 5, pinned", or "" for the default rank.
func describeRank(r candidate.Rank) string {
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

// needsColumn reports whether a table gets the column RANK because of r. A pin alone adds it only to a wide table, because
// step-down --to also pins the leader of an election that has no priorities.
func needsColumn(r candidate.Rank, wide bool) bool {
	return r.Priority != 0 || r.Unable || r.Pinned && wide
}
