package ui

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/orlease"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

const (
	readInterval = time.Second

	// budget is the number of commands that each node gets in a readInterval, with those of scripts. It leaves room for the search.
	budget = 260

	// These are the numbers of commands that it takes to read a key, to read the further keys of a job, and to read a history.
	readCost, jobCost, historyCost = 3, 2 * readCost, 7

	// forgottenCost is the most that job.IsForgotten takes. For most elections it is one read.
	forgottenCost = 3 * readCost
)

// survey reads the state of the elections and nodes while somebody views the page. Many elections take turns.
type survey struct {
	cfg   Config
	log   *log
	each  conn.ManagersByNode
	nodes []NodeState
	index *index

	rows map[scan.Name]*row
	next int // next is the position in the sorted names at which readSome goes on.
}

// row is what was last read of a name.
type row struct {
	Election
	members   *scan.Members
	read      time.Time
	isGone    bool // The name has only keys that a job has left behind.
	historyOf Term // The history was last read during this term.
}

func newSurvey(cfg Config) (*survey, error) {
	each, err := conn.NewManagersByNode(cfg.Nodes)
	return &survey{cfg: cfg, log: newLog(), each: each, nodes: make([]NodeState, len(cfg.Nodes)), index: newIndex(cfg)}, err
}

func (s *survey) run(ctx context.Context) {
	for opened := time.Now(); ; {
		select {
		case <-s.log.arrived:
			s.serveViewers(ctx, opened)
		case <-ctx.Done():
			return
		}
	}
}

// serveViewers adds a State to the log once a second until the last viewer has left.
func (s *survey) serveViewers(ctx context.Context, opened time.Time) {
	ctx, stop := context.WithCancel(ctx)
	var searching sync.WaitGroup
	defer func() { stop(); searching.Wait() }()
	first, searched := context.WithTimeout(ctx, readInterval/2)
	defer searched()
	searching.Go(func() { s.index.search(ctx, searched) })
	<-first.Done()
	s.rows, s.next = make(map[scan.Name]*row), 0
	for ctx.Err() == nil && s.log.viewers.Load() > 0 {
		began := time.Now()
		found, problem := s.index.read()
		sorted := slices.SortedFunc(maps.Keys(found), scan.Compare)
		s.pingNodes(ctx)
		s.readSome(ctx, sorted, found)
		if state := s.describe(sorted, found); ctx.Err() == nil {
			state.Opened, state.Problem = opened, cmp.Or(problem, state.Problem)
			s.log.add(state)
		}
		backoff.Sleep(ctx, readInterval-time.Since(began))
	}
}

// readSome reads the next rows, as far as the budget goes. Histories wait until every row was read once.
func (s *survey) readSome(ctx context.Context, sorted []scan.Name, found map[scan.Name]scan.Kind) {
	var group sync.WaitGroup
	defer group.Wait()
	for spent, rest := 0, len(sorted); spent < budget && rest > 0; rest-- {
		s.next %= len(sorted)
		n := sorted[s.next]
		s.next++
		r, known := s.rows[n]
		if !known {
			r = new(row)
			s.rows[n] = r
		}
		few := len(sorted)*(2*readCost+jobCost+historyCost) <= budget
		withHistory := few || known && (r.Leader == "" || !r.historyOf.is(r.Election))
		for _, cost := range []struct {
			commands int
			due      bool
		}{
			{readCost, true}, {readCost, len(s.each) > 0}, {jobCost, mayBeJob(found[n])}, {1, found[n]&scan.Group != 0}, {historyCost, withHistory},
			// This read is for job.IsForgotten. Its other reads take the place of the history.
			{readCost, withHistory && r.Leader == "" && !r.IsJob},
			// This read is for orlease.Read.
			{readCost, withHistory && !r.IsJob},
			{forgottenCost, !withHistory && !known && mayBeJob(found[n])},
		} {
			if cost.due {
				spent += cost.commands
			}
		}
		group.Go(func() { s.readRow(ctx, r, n, found[n], withHistory) })
	}
}

func (s *survey) readRow(ctx context.Context, r *row, n scan.Name, kind scan.Kind, withHistory bool) {
	wasJob, lease := r.IsJob, r.KubernetesLease
	r.Election, r.read = s.readElection(ctx, n, kind), time.Now()
	r.KubernetesLease = lease
	if r.Unknown {
		r.IsJob = wasJob // A job that cannot be read stays in the table of jobs.
		return
	}
	r.isGone = s.isGone(ctx, r.Election, n, kind, withHistory)
	if withHistory && !r.isGone {
		if !r.IsJob {
			r.KubernetesLease = orlease.Read(ctx, s.cfg.Manager, n)
		}
		var err error
		if r.stored, err = s.readHistory(ctx, n, r.Election); err == nil || candidate.IsNoPermission(err) {
			r.historyOf = Term{Leader: r.Leader, Epoch: r.Epoch, since: r.Since}
		}
	}
	if kind&scan.Group == 0 {
		return
	}
	var up []conn.Node
	for i, node := range s.cfg.Nodes {
		if s.nodes[i].Up {
			up = append(up, node)
		}
	}
	if r.members = scan.ReadMembers(ctx, up, n); r.members != nil {
		for i := range r.members.Shards {
			s.index.add(scan.Name{Namespace: n.Namespace, Name: fmt.Sprint(n.Name, "/", i)}, scan.Election)
		}
	}
}

func mayBeJob(kind scan.Kind) bool { return kind&(scan.Job|scan.Control) != 0 }

// isGone reports whether e is neither a job nor an election. A name without a key of a job is checked only when its history is due.
func (s *survey) isGone(ctx context.Context, e Election, n scan.Name, kind scan.Kind, withHistory bool) bool {
	switch {
	case e.Leader != "" || e.LastRun != nil || !mayBeJob(kind) && !withHistory:
		return false
	case kind == scan.Control:
		return true
	default:
		// After an error the page still shows the name.
		isForgotten, _ := job.IsForgotten(ctx, s.cfg.Manager, candidate.KeysOf(n.Namespace, n.Name))
		return isForgotten
	}
}

func (s *survey) readHistory(ctx context.Context, n scan.Name, e Election) ([]election.Term, error) {
	if e.IsJob {
		return job.Runs(ctx, s.cfg.Manager, candidate.KeysOf(n.Namespace, n.Name), e.LastRun)
	}
	terms, err := election.History(ctx, s.cfg.Manager, n.Namespace, n.Name)
	for i, t := range terms {
		terms[i].Reason = e.KubernetesLease.Reword(t.Reason)
	}
	return terms, err
}

func (s *survey) readElection(ctx context.Context, n scan.Name, kind scan.Kind) Election {
	e, keys := Election{Name: n.Name}, candidate.KeysOf(n.Namespace, n.Name)
	if s.cfg.AllNamespaces || n.Namespace != s.cfg.Namespace {
		e.Name = n.Namespace + "/" + n.Name
	}
	h, err := candidate.Read(ctx, s.cfg.Manager, keys)
	if err == nil && mayBeJob(kind) {
		e.LastRun, err = runs.Summarize(ctx, s.cfg.Manager, keys, h.Epoch)
	}
	// If an election has the name of a scheduled job, the page must say that the job is overdue.
	e.IsJob = job.Is(e.LastRun, h) || e.LastRun != nil && e.LastRun.IsScheduled()
	if e.Unknown = err != nil; e.Unknown || !h.Held() {
		return e
	}
	e.Leader, e.Epoch, e.Since, e.Advertised, e.Rank = h.HolderIdentity, h.Epoch, h.AcquireTime, h.Advertised, h.Rank
	e.Left, e.Lease = h.TTL.Milliseconds(), cmp.Or(h.LeaseDuration(), h.TTL).Milliseconds()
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

func (s *survey) describe(sorted []scan.Name, found map[scan.Name]scan.Kind) *State {
	state := &State{Time: time.Now(), Namespace: s.cfg.Namespace, Nodes: slices.Clone(s.nodes), Elections: []Election{}}
	if s.cfg.AllNamespaces {
		state.Namespace = "all namespaces"
	}
	age := time.Duration(0)
	for _, n := range sorted {
		r := s.rows[n]
		if r == nil {
			continue
		}
		e := r.Election
		r.stored, age = nil, max(age, time.Since(r.read))
		if r.members != nil {
			state.Groups = append(state.Groups, Group{r.Name, r.members})
		}
		if r.isGone {
			continue
		}
		if of, number := n.Shard(); number >= 0 && s.rows[of] != nil && s.rows[of].members != nil {
			if e.Group = s.rows[of].Name; number >= s.rows[of].members.Shards {
				continue // This shard is left from a time when the group had more shards.
			}
		}
		if onlyGroup := found[n] == scan.Group || len(s.cfg.Names) > 0 && r.members != nil; !onlyGroup || e.Leader != "" {
			state.Elections = append(state.Elections, e)
		}
	}
	if age > 3*readInterval || len(s.rows) < len(sorted) {
		state.Problem = fmt.Sprintf("So many elections take turns: %d of %d are read, up to %.0f s ago.", len(s.rows), len(sorted), age.Seconds())
	}
	return state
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
