//go:build model

package twostores

import (
	"slices"
	"strings"
)

// guarantee names a guarantee by what breaks it.
type guarantee string

const (
	twoLead    guarantee = "two Pods lead"
	lowEpoch   guarantee = "a term has no higher epoch than the one before"
	renewsLate guarantee = "a leader tries to renew the Lease after a later term has begun"
)

// event is one line of a trace.
type event struct {
	who    holder
	action string
	server serverID
	fate   string // of a request
}

func (e event) String() string {
	line := e.action
	if e.who != nobody {
		line = string('A'+rune(e.who-1)) + " " + line
	}
	if e.server == 2 {
		line += " (second primary)"
	}
	if e.fate != "" {
		line += ", but " + e.fate
	}
	return line
}

// search is what all turns of one search share.
type search struct {
	setup
	reached sights
	onVisit func(event, state, guarantee)
}

// visit hands a successor to the search.
func (t turn) visit(e event) {
	t.settle()
	leaders := 0
	for i := range t.kinds {
		if h := holder(i + 1); t.pod(h).phase == leading {
			leaders++
			t.recordLeader(h)
		}
	}
	if leaders > 1 && t.deletion != atAnyTime {
		t.broken = twoLead
	}
	t.onVisit(e, t.state, t.broken)
}

// result is that of a search. It ends at the first event that breaks a guarantee, so its trace is a shortest one.
type result struct {
	states  int
	reached sights
	broken  guarantee
	trace   string
}

// node is a state, and the index of the node from which it was first reached.
type node struct {
	state  state
	parent int32
}

func explore(su setup) result {
	var (
		r       result
		last    event
		current int32
	)
	nodes, seen := []node{{}}, map[state]struct{}{{}: {}}
	s := &search{setup: su}
	s.onVisit = func(e event, next state, broken guarantee) {
		if broken != "" && r.broken == "" {
			r.broken, last = broken, e
		}
		if _, isKnown := seen[next]; !isKnown {
			seen[next] = struct{}{}
			nodes = append(nodes, node{next, current})
		}
	}
	for ; int(current) < len(nodes); current++ {
		turn{state: nodes[current].state, search: s}.visitSuccessors()
		if r.broken != "" {
			r.trace = strings.Join(append(traceTo(nodes, current, su), last.String()), "\n")
			break
		}
	}
	r.states, r.reached = len(nodes), s.reached
	return r
}

// traceTo finds the events again, which spares the search from keeping them.
func traceTo(nodes []node, i int32, su setup) []string {
	var trace []string
	for ; i != 0; i = nodes[i].parent {
		var found event
		s := &search{setup: su}
		s.onVisit = func(e event, next state, _ guarantee) {
			if next == nodes[i].state {
				found = e // the last one has the plainest fate
			}
		}
		turn{state: nodes[nodes[i].parent].state, search: s}.visitSuccessors()
		trace = append(trace, found.String())
	}
	slices.Reverse(trace)
	return trace
}
