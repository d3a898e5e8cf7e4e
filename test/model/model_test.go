//go:build model

package model

import (
	"flag"
	"strings"
	"testing"
	"time"
)

var more = flag.Uint("more", 0, "how many faults more than usual may happen in a search; each takes ten times as long")

// searches are the searches of TestModel, with as many faults as a few seconds allow.
var searches = []struct {
	name string
	rules
}{
	{"leases", rules{renewals: 1, faults: 1}},
	{"leases with fencing tokens", rules{fenced: true, observed: true, faults: 1}},
	{"fencing tokens while keys expire at any moment", rules{fenced: true, observed: true, anyClock: true, faults: 2}},
	{"fencing tokens while keys expire and counters differ", rules{fenced: true, observed: true, anyClock: true, ahead: 1, faults: 2}},
	{"leases while a guarded node forgets everything", rules{renewals: 1, restarts: 1, guard: true}},
}

// TestModel finds no state that violates a guarantee.
func TestModel(t *testing.T) {
	for _, s := range searches {
		t.Run(s.name, func(t *testing.T) {
			s.faults += uint8(*more)
			if slow && s.faults > 0 {
				s.faults--
			}
			begin := time.Now()
			found := s.search()
			t.Logf("%d states, the farthest %d steps away, with up to %d faults, in %.1fs",
				found.states, found.depth, s.faults, time.Since(begin).Seconds())
			if found.broken != "" {
				t.Errorf("%s:\n%s", found.broken, strings.Join(found.trace, "\n"))
			}
			if found.states < 300 {
				t.Error("so few states prove nothing")
			}
		})
	}
}
