// Package locate finds an election or a job by the name that alerts and logs print, such as shop/orders.
package locate

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/orlease"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// nodeTimeout limits the wait for one node, because a silent one must not hide a group that the next one knows.
const nodeTimeout = 2 * time.Second

// Split reads the name of n as namespace/name. It returns false if the name has no slash, or if n has another namespace already: a
// command for one namespace must not act on another.
func Split(n scan.Name) (_ scan.Name, ok bool) {
	namespace, name, _ := strings.Cut(n.Name, "/")
	if name == "" || n.Namespace != "" && n.Namespace != namespace {
		return n, false
	}
	return scan.Name{Namespace: namespace, Name: name}, true
}

// Find returns the Split of n if Redis knows only that, and otherwise n. It sends no command if there is no Split.
func Find(ctx context.Context, m *redlock.Manager, nodes []conn.Node, n scan.Name) scan.Name {
	split, ok := Split(n)
	if _, invalid := candidate.NewKeys(n.Namespace, n.Name); !ok || invalid != nil {
		return n
	}
	if !mayExist(ctx, m, nodes, n) && mayExist(ctx, m, nodes, split) {
		return split
	}
	return n
}

// mayExist reports whether Redis has an election, a job or a group of shards with this name. It is also true if Redis fails, so that
// the caller meets the error and acts on no other name. A name that the Redis user may not read does not exist for that user.
func mayExist(ctx context.Context, m *redlock.Manager, nodes []conn.Node, n scan.Name) bool {
	keys := n.Keys()
	switch kind, err := job.KindOf(ctx, m, keys); {
	case candidate.IsNoPermission(err):
		return false
	case err != nil || kind != 0:
		return true
	}
	hasMembers := func(node conn.Node) bool {
		ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
		return scan.ReadMembers(ctx, []conn.Node{node}, n) != nil
	}
	return orlease.Read(ctx, m, n).Decides() || hasTerms(ctx, m, keys) || slices.ContainsFunc(nodes, hasMembers)
}

// hasTerms finds a vacant election without epochs, of which Redis has only the history.
func hasTerms(ctx context.Context, m *redlock.Manager, keys candidate.Keys) bool {
	if terms, _ := m.History(ctx, keys.Lease, keys.Epoch); len(terms) == 0 {
		return false
	}
	isForgotten, _ := job.IsForgotten(ctx, m, keys)
	return !isForgotten
}
