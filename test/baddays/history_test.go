//go:build envtest

package baddays

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

const clockFormat = "15:04:05.000"

// history is what has happened to the replicas of one cell. It is safe for concurrent use.
type history struct {
	mu      sync.Mutex
	changes []change
}

func (h *history) add(c change) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changes = append(h.changes, c)
}

func (h *history) all() []change {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clip(h.changes) // Changes are only appended, so callers can share them.
}

// find returns the time of a replica's first change of this kind after since.
func (h *history) find(replica int, kind changeKind, since time.Time) (at time.Time, found bool) {
	return h.first(since, func(c change) bool { return c.replica == replica && c.kind == kind })
}

func (h *history) first(since time.Time, matches func(change) bool) (at time.Time, found bool) {
	for _, c := range h.all() {
		if matches(c) && c.at.After(since) {
			return c.at, true
		}
	}
	return time.Time{}, false
}

func (h *history) count(kind changeKind, from, to time.Time) (n int) {
	for _, c := range h.all() {
		if c.kind == kind && c.at.After(from) && !c.at.After(to) {
			n++
		}
	}
	return n
}

func (h *history) state() state {
	var s state
	for _, c := range h.all() {
		s.apply(c)
	}
	return s
}

// soleLeader returns the replica that leads now. It returns false if none does, or both.
func (h *history) soleLeader() (replica int, found bool) {
	s := h.state()
	if s[1].leads {
		return 1, !s[0].leads
	}
	return 0, s[0].leads
}

// String leaves out requests, and each write that ends as the previous write of its object did.
func (h *history) String() string {
	var text strings.Builder
	previous := make(map[string]changeKind)
	for _, c := range h.all() {
		if c.kind == began {
			clear(previous)
		}
		if c.kind == sent || c.kind == watched || c.object != "" && previous[c.object] == c.kind {
			continue
		}
		previous[c.object] = c.kind
		who := fmt.Sprint("replica ", c.replica)
		if c.kind == waits {
			who = "the user"
		}
		fmt.Fprintf(&text, "\n%s %s %s", c.at.Format(clockFormat), who, c.kind)
		if c.object != "" {
			fmt.Fprint(&text, " ", c.object)
		}
		if c.epoch != 0 {
			fmt.Fprint(&text, " with epoch ", c.epoch)
		}
	}
	return text.String()
}
