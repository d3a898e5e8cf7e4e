package ui

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/orlease"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// State is the state of all elections and nodes at one time.
type State struct {
	Time      time.Time   `json:"time"`
	Opened    time.Time   `json:"opened"` // when the first one was made
	Namespace string      `json:"namespace"`
	Nodes     []NodeState `json:"nodes"`
	Elections []Election  `json:"elections"`
	Groups    []Group     `json:"groups,omitempty"`
	Problem   string      `json:"problem,omitempty"` // why elections may be missing
}

// Group is a group of shards.
type Group struct {
	Name string `json:"name"`
	*scan.Members
}

// NodeState is the state of a node.
type NodeState struct {
	Name    string    `json:"name"`
	Up      bool      `json:"up"`
	Latency float64   `json:"latency"` // in milliseconds
	Since   time.Time `json:"since"`   // it has been up, or down
	Error   string    `json:"error,omitempty"`
}

// Election is the state of one election. If Leader is "", nobody leads, or the leader is Unknown.
type Election struct {
	Name    string    `json:"name"`
	Leader  string    `json:"leader"`
	Epoch   uint64    `json:"epoch"`
	Since   time.Time `json:"since,omitzero"`
	Left    int64     `json:"left"`         // milliseconds until the lease ends if it is not renewed
	Lease   int64     `json:"lease"`        // milliseconds that it has after a renewal
	On      []int     `json:"on,omitempty"` // nodes that have it, if there are several
	Unknown bool      `json:"unknown,omitempty"`

	Advertised string        `json:"advertised,omitempty"` // by the leader
	LastRun    *runs.Summary `json:"lastRun,omitempty"`    // of a job
	IsJob      bool          `json:"isJob,omitempty"`      // the page shows it among the jobs
	Group      string        `json:"group,omitempty"`      // of a shard

	KubernetesLease orlease.Lease `json:"kubernetesLease,omitzero"` // With it, somebody may lead although Leader is "".

	candidate.Rank // of the leader

	stored []election.Term // if they were read for this State
}

// Term is a term of the history in Redis, or an observed one that is missing there.
type Term struct {
	Leader string            `json:"leader"`
	Epoch  uint64            `json:"epoch"`
	From   time.Time         `json:"from"`
	To     time.Time         `json:"to,omitzero"` // zero while it lasts
	Reason redlock.EndReason `json:"reason,omitempty"`

	since  time.Time // as the leader says
	stored bool
}

// maxTerms is how many terms of an election are remembered.
const maxTerms = 200

// History has the terms of an election, the oldest first.
type History struct {
	Name    string `json:"name"`
	Terms   []Term `json:"terms"`
	version int
}

// log has the latest State, and all terms of earlier ones. It is safe for concurrent use.
type log struct {
	mu        sync.Mutex
	state     *State
	histories map[string]History
	changed   chan struct{} // closed by the next State
	viewers   atomic.Int32
	arrived   chan struct{} // holds a token after a viewer has come
}

func newLog() *log {
	return &log{histories: make(map[string]History), changed: make(chan struct{}), arrived: make(chan struct{}, 1)}
}

// view counts a viewer until leave is called.
func (l *log) view() (leave func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.viewers.Add(1) == 1 {
		l.state = nil // it may be days old
	}
	select {
	case l.arrived <- struct{}{}:
	default:
	}
	return func() { l.viewers.Add(-1) }
}

// read returns the latest State, nil before the first, and the histories whose version is not in seen. The channel is
// closed when there is more.
func (l *log) read(seen map[string]int) (state *State, news []History, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.histories)) {
		if h := l.histories[name]; h.version != seen[name] {
			news = append(news, h)
		}
	}
	return l.state, news, l.changed
}

// add adds a State. The caller must not change it afterwards.
func (l *log) add(s *State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range s.Elections {
		switch h := l.histories[e.Name]; {
		case e.Unknown:
		case e.IsJob:
			l.histories[e.Name] = h.withRuns(e)
		default:
			l.histories[e.Name] = h.withStored(e).with(e, s.Time)
		}
	}
	l.state = s
	close(l.changed)
	l.changed = make(chan struct{})
}

// withStored returns the history that was read with e, and the observed terms that are later.
func (h History) withStored(e Election) History {
	if len(e.stored) == 0 {
		return h
	}
	terms := e.storedTerms()
	for _, t := range h.Terms {
		if !t.stored && t.Epoch > terms[len(terms)-1].Epoch {
			terms = append(terms, t)
		}
	}
	return h.replace(e.Name, terms)
}

// withRuns returns the runs that were read with the job e. Observed terms do not count, because a job also holds its lease to skip a tick.
func (h History) withRuns(e Election) History {
	if e.stored == nil {
		return h
	}
	return h.replace(e.Name, e.storedTerms())
}

func (e Election) storedTerms() []Term {
	terms := make([]Term, len(e.stored))
	for i, t := range e.stored {
		terms[i] = Term{Leader: t.Identity, Epoch: t.Epoch, From: t.Start, To: t.End, Reason: t.Reason, stored: true}
	}
	return terms
}

// replace returns h with these terms, and with a new version if they differ.
func (h History) replace(name string, terms []Term) History {
	if slices.Equal(terms, h.Terms) {
		return h
	}
	return History{Name: name, Terms: terms, version: h.version + 1}
}

// with returns h after e was observed at the given time.
func (h History) with(e Election, now time.Time) History {
	last := len(h.Terms) - 1
	if last >= 0 && h.Terms[last].stored && h.Terms[last].Epoch >= e.Epoch { // the history was read after e
		return h
	}
	running := last >= 0 && h.Terms[last].To.IsZero()
	if !running && e.Leader == "" || running && h.Terms[last].is(e) {
		return h
	}
	terms := slices.Clone(h.Terms) // readers have the old ones
	from := now
	if running {
		terms[last].To = now
	} else if last < 0 && !e.Since.IsZero() && e.Since.Before(now) {
		from = e.Since // by the leader's clock: good enough for what nobody has seen
	}
	if e.Leader != "" {
		terms = append(terms, Term{Leader: e.Leader, Epoch: e.Epoch, From: from, since: e.Since})
	}
	return History{Name: e.Name, Terms: terms[max(0, len(terms)-maxTerms):], version: h.version + 1}
}

// is reports whether e shows the term t.
func (t Term) is(e Election) bool {
	return t.Leader == e.Leader && t.Epoch == e.Epoch && t.since.Equal(e.Since)
}
