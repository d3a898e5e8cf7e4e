package status

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

const (
	maxReads    = 128 // At most this many names are read at the same time.
	MaxScanTime = 10 * time.Second
)

func (r *Reader) answering() (nodes []conn.Node) {
	for i, n := range r.Nodes {
		if len(r.nodes) == 0 || r.nodes[i].Error == nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// find returns what a namespace has. It is not complete if scanning the keys takes longer than scanTime.
func (r *Reader) find(ctx context.Context, namespace string, scanTime time.Duration) (found map[scan.Name]scan.Kind, complete bool, err error) {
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

func (r *Reader) readAll(ctx context.Context, wanted []scan.Name) ([]Election, error) {
	list := make([]Election, len(wanted))
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var group sync.WaitGroup
	for first := range min(maxReads, len(wanted)) {
		group.Go(func() {
			for i := first; i < len(wanted); i += maxReads {
				var err error
				if list[i], err = r.Read(ctx, wanted[i].Namespace, wanted[i].Name); exit.Code(err) == exit.NoElection {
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
func (r *Reader) inGroups(ctx context.Context, list []Election, found map[scan.Name]scan.Kind) (rows []Election) {
	groups := make(map[scan.Name]*Election)
	for n, kind := range found {
		if kind&scan.Group == 0 {
			continue
		}
		if members := scan.ReadMembers(ctx, r.answering(), n); members != nil {
			groups[n] = &Election{Namespace: n.Namespace, Name: n.Name, Group: members}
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
	slices.SortStableFunc(rows, func(a, b Election) int { return scan.Compare(a.name(), b.name()) })
	return rows
}

func (s Election) name() scan.Name { return scan.Name{Namespace: s.Namespace, Name: s.Name} }

func (r *Reader) describeElsewhere(ctx context.Context) string {
	found, _, _ := r.find(ctx, scan.All, MaxScanTime) // The result is only a hint, so errors do not matter.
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

// NamesOf returns the sorted names that are of a wanted kind.
func NamesOf(ctx context.Context, m *redlock.Manager, found map[scan.Name]scan.Kind, wanted scan.Kind) []string {
	all := slices.Collect(maps.Keys(found))
	names := make([]string, len(all))
	var group sync.WaitGroup
	for first := range min(maxReads, len(all)) {
		group.Go(func() {
			for i := first; i < len(all); i += maxReads {
				if n := all[i]; confirm(ctx, m, n, found[n])&wanted != 0 {
					names[i] = n.Name
				}
			}
		})
	}
	group.Wait()
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}
