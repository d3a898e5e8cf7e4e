// Package scenario defines the scenarios, and measures them in child processes.
package scenario

import (
	"regexp"
	"slices"

	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

// Scenario is one benchmark.
type Scenario struct {
	Name       string
	Contenders []string
	Task       func(Size) measure.Task
	Columns    []report.Column
	Floor      string         // the base of ratios
	Fewer      map[string]int // the Count of contenders that cannot bear the task's

	// Store has the servers of all contenders. The default is a servers.PlainRedis.
	Store servers.StoreKind

	// Stores has the servers of the contenders that do not use that. They run for one round of one contender,
	// because even an idle API server would disturb the others.
	Stores map[string]servers.StoreKind

	// Turns lets the contenders take many short turns on one Store, in processes that keep running, so that other load on the machine
	// affects all equally. Otherwise each round starts anew, FullRounds times in a full run and once in a short one.
	Turns      bool
	FullRounds int

	// SideBySide has the contenders that are measured at once, each on servers of its own. They
	// must need little CPU. It does not go with Turns.
	SideBySide []string
}

// FullTurns is the Turns of a full run. With fewer or more, the other scenarios have fewer or more rounds too.
const FullTurns = 41

// Size is the size of a run.
type Size struct {
	Turns    int // of the scenarios that take turns
	Short    bool
	Profiles string         // a folder for profiles, if there is one
	Only     *regexp.Regexp // chooses the contenders, unless it is nil
}

// pick returns full in a full run, and short in a short one.
func pick[T any](s Size, full, short T) T {
	if s.Short {
		return short
	}
	return full
}

func (s *Scenario) rounds(size Size) int {
	if s.Turns {
		return size.Turns
	}
	return pick(size, max(1, s.FullRounds*size.Turns/FullTurns), 1)
}

func (s *Scenario) storeOf(contender string) servers.StoreKind {
	switch {
	case s.Stores[contender] != nil:
		return s.Stores[contender]
	case s.Store != nil:
		return s.Store
	default:
		return servers.PlainRedis
	}
}

// Chosen returns the contenders of a run.
func (s *Scenario) Chosen(size Size) []string {
	return slices.DeleteFunc(slices.Clone(s.Contenders), func(name string) bool {
		return size.Only != nil && !size.Only.MatchString(name)
	})
}

// All returns the scenarios in the order in which they are run and reported.
func All() []*Scenario {
	return slices.Concat(lockScenarios(), busyScenarios(), electionScenarios(), cronScenarios())
}
