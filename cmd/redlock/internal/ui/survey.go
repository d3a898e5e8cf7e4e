package ui

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/record"
	"github.com/ndyakov/go-redlock/internal/runs"
)

const (
	readInterval = time.Second
	findInterval = 5 * time.Second // and at least twenty times as long as it takes
	maxElections = 1000
	maxReads     = 128 // at the same time
)

// survey reads the state of all elections and nodes once a second.
type survey struct {
	cfg   Config
	log   *log
	each  conn.ManagersByNode
	nodes []NodeState

	mu      sync.Mutex
	names   []string // sorted
	problem string   // why some may be missing
}

func newSurvey(cfg Config) (*survey, error) {
	each, err := conn.NewManagersByNode(cfg.Nodes)
	return &survey{
		cfg: cfg, log: newLog(), each: each,
		names: slices.Sorted(slices.Values(cfg.Names)), nodes: make([]NodeState, len(cfg.Nodes)),
	}, err
}

// find searches for elections until ctx ends, unless Config.Names is set. It never removes one.
func (s *survey) find(ctx context.Context) {
	for len(s.cfg.Names) == 0 && ctx.Err() == nil {
		began := time.Now()
		problem, searched := "", 0
		for _, n := range s.cfg.Nodes {
			if err := scan.Elections(ctx, n.Client, s.cfg.Namespace, s.add); err != nil {
				problem = fmt.Sprintf("Elections may be missing: %s cannot be searched: %v", n.Name, err)
			} else {
				searched++
			}
		}
		if searched >= s.cfg.Manager.Quorum() { // a lease is on one of them at least
			problem = ""
		}
		s.mu.Lock()
		if len(s.names) >= maxElections {
			problem = fmt.Sprintf("There are more elections than these %d: name those that you want to see.", maxElections)
		}
		s.problem = problem
		s.mu.Unlock()
		sleep(ctx, max(findInterval, 20*time.Since(began)))
	}
}

// add adds the name of an election. It returns false when there are enough.
func (s *survey) add(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.names) >= maxElections {
		return false
	}
	if i, known := slices.BinarySearch(s.names, name); !known {
		s.names = slices.Insert(slices.Clone(s.names), i, name) // the old ones are being read
	}
	return true
}

// read adds a State to the log once a second until ctx ends.
func (s *survey) read(ctx context.Context) {
	opened := time.Now()
	for ctx.Err() == nil {
		began := time.Now()
		s.mu.Lock()
		names, problem := s.names, s.problem
		s.mu.Unlock()
		s.pingNodes(ctx)
		elections := s.readElections(ctx, names)
		if ctx.Err() == nil {
			s.log.add(&State{Time: time.Now(), Opened: opened, Namespace: s.cfg.Namespace, Problem: problem,
				Nodes: slices.Clone(s.nodes), Elections: elections})
		}
		sleep(ctx, readInterval-time.Since(began))
	}
}

func (s *survey) readElections(ctx context.Context, names []string) []Election {
	elections := make([]Election, len(names))
	places := make(chan struct{}, maxReads)
	var group sync.WaitGroup
	for i, name := range names {
		places <- struct{}{}
		group.Go(func() {
			elections[i] = s.readElection(ctx, name)
			<-places
		})
	}
	group.Wait()
	return elections
}

func (s *survey) readElection(ctx context.Context, name string) Election {
	e := Election{Name: name}
	keys, err := record.NewKeys(s.cfg.Namespace, name)
	if err != nil {
		return e // nobody can lead it
	}
	h, held, err := s.cfg.Manager.Holder(ctx, keys.Lease)
	if err == nil {
		e.LastRun, err = runs.Summarize(ctx, s.cfg.Manager, keys.LastRun, h.FencingToken)
	}
	if err != nil {
		e.Unknown = true
		return e
	}
	if !held {
		return e
	}
	r := record.Decode(h, h.TTL)
	e.Leader, e.Epoch, e.Since = r.HolderIdentity, h.FencingToken, r.AcquireTime.Time
	e.Advertised = record.Advertised(h.Metadata)
	e.Left, e.Lease = h.TTL.Milliseconds(), 1000*int64(r.LeaseDurationSeconds)
	for i, m := range s.each {
		if !s.nodes[i].Up {
			continue
		}
		if _, held, err := m.Holder(ctx, keys.Lease); err == nil && held {
			e.On = append(e.On, i)
		}
	}
	return e
}

func (s *survey) pingNodes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readInterval/2)
	defer cancel()
	var group sync.WaitGroup
	for i, n := range s.cfg.Nodes {
		group.Go(func() {
			began := time.Now()
			err := n.Client.Ping(ctx).Err()
			next := NodeState{Name: n.Name, Up: err == nil, Latency: float64(time.Since(began).Microseconds()) / 1000, Since: s.nodes[i].Since}
			if err != nil {
				next.Error = err.Error()
			}
			if next.Since.IsZero() || next.Up != s.nodes[i].Up {
				next.Since = began
			}
			s.nodes[i] = next
		})
	}
	group.Wait()
}

func sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
