package ui

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// State is the state of all elections and nodes at one time.
type State struct {
	Time      time.Time   `json:"time"`
	Opened    time.Time   `json:"opened"` // when the first one was made
	Namespace string      `json:"namespace"`
	Nodes     []NodeState `json:"nodes"`
	Elections []Election  `json:"elections"`
	Problem   string      `json:"problem,omitempty"` // why elections may be missing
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
}

// Term is an observed term.
type Term struct {
	Leader string    `json:"leader"`
	Epoch  uint64    `json:"epoch"`
	From   time.Time `json:"from"`
	To     time.Time `json:"to,omitzero"` // zero while it lasts

	since time.Time // as the leader says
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
}

func newLog() *log { return &log{histories: make(map[string]History), changed: make(chan struct{})} }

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
		if !e.Unknown {
			l.histories[e.Name] = l.histories[e.Name].with(e, s.Time)
		}
	}
	l.state = s
	close(l.changed)
	l.changed = make(chan struct{})
}

// with returns h after e was observed at the given time.
func (h History) with(e Election, now time.Time) History {
	last := len(h.Terms) - 1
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
