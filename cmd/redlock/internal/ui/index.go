package ui

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/locate"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/backoff"
)

const (
	// findInterval is the shortest pause between two searches. The pause is also at least twenty times as long as the last search.
	findInterval = 5 * time.Second

	maxElections = 1000
)

// index has the names that the page shows. Only locateNames removes one. It is safe for concurrent use.
type index struct {
	cfg Config

	mu      sync.Mutex
	found   map[scan.Name]scan.Kind
	full    bool
	problem string // problem says why names may be missing.
}

func newIndex(cfg Config) *index {
	x := &index{cfg: cfg, found: make(map[scan.Name]scan.Kind)}
	for _, name := range cfg.Names {
		x.add(scan.Name{Namespace: cfg.Namespace, Name: name}, scan.Election|scan.Job|scan.Group)
	}
	return x
}

func (x *index) add(n scan.Name, kind scan.Kind) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.found[n] == 0 && len(x.found) >= maxElections && kind != scan.Group {
		x.full = true
		return
	}
	x.found[n] |= kind
}

func (x *index) read() (found map[scan.Name]scan.Kind, problem string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if problem = x.problem; x.full {
		problem = fmt.Sprintf("There are more elections than these %d, which take turns: name those that you want to see.", maxElections)
	}
	return maps.Clone(x.found), problem
}

// locateNames replaces each of Config.Names that includes its namespace with the name that Redis knows.
func (x *index) locateNames(ctx context.Context) {
	for _, name := range x.cfg.Names {
		given := scan.Name{Namespace: x.cfg.Namespace, Name: name}
		known := locate.Find(ctx, x.cfg.Manager, x.cfg.Nodes, given)
		x.mu.Lock()
		if kind := x.found[given]; known != given && kind != 0 {
			x.found[known] |= kind
			delete(x.found, given)
		}
		x.mu.Unlock()
	}
}

// search scans the nodes until ctx ends, unless Config.Names is set. It calls searched after each time.
func (x *index) search(ctx context.Context, searched func()) {
	defer searched()
	x.locateNames(ctx)
	for len(x.cfg.Names) == 0 && ctx.Err() == nil {
		began := time.Now()
		problem, answered, elsewhere := "", 0, make(map[scan.Name]scan.Kind)
		for _, node := range x.cfg.Nodes {
			err := scan.Find(ctx, node.Client, scan.All, func(n scan.Name, kind scan.Kind) {
				if x.cfg.AllNamespaces || n.Namespace == x.cfg.Namespace {
					x.add(n, kind)
				} else {
					elsewhere[scan.Name{Namespace: n.Namespace}] = kind
				}
			})
			if err != nil {
				problem = fmt.Sprintf("Elections may be missing: %s cannot be searched: %v", node.Name, err)
			} else {
				answered++
			}
		}
		x.mu.Lock()
		// If a majority has answered, every lease is on at least one of the nodes that were searched.
		if x.problem = ""; answered < x.cfg.Manager.Quorum() && ctx.Err() == nil {
			x.problem = problem
		} else if len(x.found) == 0 {
			x.problem = scan.Elsewhere(elsewhere)
		}
		x.mu.Unlock()
		searched()
		backoff.Sleep(ctx, max(findInterval, 20*time.Since(began)))
	}
}
