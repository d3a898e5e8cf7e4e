package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

const (
	maxReads    = 128 // At most this many names are read at the same time.
	maxScanTime = 10 * time.Second
)

func (r *reader) answering() (nodes []conn.Node) {
	for i, n := range r.Nodes {
		if len(r.nodes) == 0 || r.nodes[i].Error == nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// find returns what a namespace has. It is not complete if scanning the keys takes longer than scanTime.
func (r *reader) find(ctx context.Context, namespace string, scanTime time.Duration) (found map[scan.Name]scan.Kind, complete bool, err error) {
	found = make(map[scan.Name]scan.Kind)
	end := time.Now().Add(scanTime)
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	for _, n := range r.answering() {
		err = scan.Find(ctx, n.Client, namespace, func(n scan.Name, k scan.Kind) { found[n] |= k })
		if err != nil && time.Now().Before(end) {
			return nil, false, fmt.Errorf("%s cannot be searched for elections: %w", n.Name, err)
		}
	}
	return found, err == nil, nil
}

func (r *reader) readAll(ctx context.Context, wanted []scan.Name) ([]electionStatus, error) {
	list := make([]electionStatus, len(wanted))
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var group sync.WaitGroup
	for first := range min(maxReads, len(wanted)) {
		group.Go(func() {
			for i := first; i < len(wanted); i += maxReads {
				var err error
				if list[i], err = r.read(ctx, wanted[i].Namespace, wanted[i].Name); exitCode(err) == exitNoElection {
					list[i].Identity = candidate.UnknownHolder
				} else if err != nil {
					fail(err)
				}
			}
		})
	}
	group.Wait()
	return list, context.Cause(ctx)
}

// inGroups replaces the shards in a sorted list by their groups.
func (r *reader) inGroups(ctx context.Context, list []electionStatus, found map[scan.Name]scan.Kind) (rows []electionStatus) {
	groups := make(map[scan.Name]*electionStatus)
	for n, kind := range found {
		if kind&scan.Group == 0 {
			continue
		}
		if members := scan.ReadMembers(ctx, r.answering(), n); members != nil {
			groups[n] = &electionStatus{Namespace: n.Namespace, Name: n.Name, Group: members}
		}
	}
	for _, s := range list {
		if of, number := s.name().Shard(); number >= 0 && groups[of] != nil {
			groups[of].Shards = append(groups[of].Shards, s)
		} else {
			rows = append(rows, s)
		}
	}
	for _, group := range groups {
		rows = append(rows, *group)
	}
	slices.SortStableFunc(rows, func(a, b electionStatus) int { return scan.Compare(a.name(), b.name()) })
	return rows
}

func (s electionStatus) name() scan.Name { return scan.Name{Namespace: s.Namespace, Name: s.Name} }

func (r *reader) describeElsewhere(ctx context.Context) string {
	found, _, _ := r.find(ctx, scan.All, maxScanTime) // The result is only a hint, so errors do not matter.
	inUse := make(map[scan.Name]scan.Kind)
	for n, kind := range found {
		if namespace := (scan.Name{Namespace: n.Namespace}); inUse[namespace] == 0 && confirm(ctx, r.Manager, n, kind) != 0 {
			inUse[namespace] = kind
		}
	}
	return cmp.Or(scan.Elsewhere(inUse), "This Redis has no elections.")
}

// confirm asks Redis what kind a name is, because a forgotten job still has some keys. If Redis does not tell, confirm returns byKeys.
func confirm(ctx context.Context, m *redlock.Manager, n scan.Name, byKeys scan.Kind) scan.Kind {
	kind, err := job.KindOf(ctx, m, candidate.KeysOf(n.Namespace, n.Name))
	if err != nil {
		return byKeys
	}
	return kind | byKeys&scan.Group
}
