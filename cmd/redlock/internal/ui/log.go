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
	Opened    time.Time   `json:"opened"` // The UI began to run at this time.
	Namespace string      `json:"namespace"`
	Nodes     []NodeState `json:"nodes"`
	Elections []Election  `json:"elections"`
	Groups    []Group     `json:"groups,omitempty"`
	Problem   string      `json:"problem,omitempty"` // Problem says why elections may be missing.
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
	Latency float64   `json:"latency"` // Latency is in milliseconds.
	Since   time.Time `json:"since"`   // The node has been up, or down, since this time.
	Error   string    `json:"error,omitempty"`
}

// Election is the state of one election. If Leader is "", nobody leads, or the leader is Unknown.
type Election struct {
	Name    string    `json:"name"`
	Leader  string    `json:"leader"`
	Epoch   uint64    `json:"epoch"`
	Since   time.Time `json:"since,omitzero"`
	Left    int64     `json:"left"`         // The lease ends after Left milliseconds if it is not renewed.
	Lease   int64     `json:"lease"`        // The lease lasts this many milliseconds after a renewal.
	On      []int     `json:"on,omitempty"` // On lists the nodes that have the lease, if there are several nodes.
	Unknown bool      `json:"unknown,omitempty"`

	Advertised string        `json:"advertised,omitempty"` // The leader publishes this text.
	LastRun    *runs.Summary `json:"lastRun,omitempty"`    // Only a job has a last run.
	IsJob      bool          `json:"isJob,omitempty"`      // The page shows this entry among the jobs.
	Group      string        `json:"group,omitempty"`      // Only a shard has a group.

	// If a KubernetesLease decides, somebody may lead although Leader is "".
	KubernetesLease orlease.Lease `json:"kubernetesLease,omitzero"`

	candidate.Rank // The rank is the leader's.

	stored []election.Term // stored is the history from Redis, or nil if it was not read for this State.
}

// Term is a term of the history in Redis, or an observed one that is missing there.
type Term struct {
	Leader string            `json:"leader"`
	Epoch  uint64            `json:"epoch"`
	From   time.Time         `json:"from"`
	To     time.Time         `json:"to,omitzero"` // To is zero while the term lasts.
	Reason redlock.EndReason `json:"reason,omitempty"`

	since  time.Time // since is the start of the term by the leader's clock.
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
	changed   chan struct{} // The next State closes this channel.
	viewers   atomic.Int32
	arrived   chan struct{} // arrived holds a token after a viewer has come.
}

func newLog() *log {
	return &log{histories: make(map[string]History), changed: make(chan struct{}), arrived: make(chan struct{}, 1)}
}

// view counts a viewer until leave is called.
func (l *log) view() (leave func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.viewers.Add(1) == 1 {
		l.state = nil // The last State may be days old.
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
	if last >= 0 && h.Terms[last].stored && h.Terms[last].Epoch >= e.Epoch { // The history was read after e, so it is newer.
		return h
	}
	running := last >= 0 && h.Terms[last].To.IsZero()
	if !running && e.Leader == "" || running && h.Terms[last].is(e) {
		return h
	}
	terms := slices.Clone(h.Terms) // Readers still use the old slice.
	from := now
	if running {
		terms[last].To = now
	} else if last < 0 && !e.Since.IsZero() && e.Since.Before(now) {
		from = e.Since // We did not see this term begin, so we use the leader's time.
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
