//go:build envtest

package baddays

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
)

const (
	margin      = 5 * time.Second // by which we may exceed a Lease, with the default durations
	busyMachine = time.Second     // for late processes and requests, which no pace shortens

	// backoffSlack is added to the wait of an object. An informer whose watch has expired pauses for up to 1.6 s at any pace.
	backoffSlack = 3 * time.Second

	// atOnce is for a median. With short durations, a young follower that polls needs at least 400 ms.
	atOnce = 300 * time.Millisecond
)

// limit says what a row may cost with both stores. The zero value is for a row that costs a Lease nothing.
type limit struct {
	// lease is the usual time without work with a Lease alone. One run of the control can be shorter by two polls of up to 4.4 s
	// each, so the longer of the two times counts. A margin for that luck would hide a wait of a whole LeaseDuration.
	lease time.Duration

	price           time.Duration // instead of lease, in a row that we are known to lose
	isAtOnce        bool          // the follower must not wait for a poll
	hasNoExit       bool          // even if the control has one
	bindsRedisAlone bool          // as well
	mustExit        bool          // Exactly one process exits.

	// These bounds do not depend on the control.
	noWork        time.Duration
	newObject     time.Duration
	failingObject time.Duration // No pace shortens it, because the back-off of a work queue decides it.
	requests      int
}

// allows returns the highest cost that is right, beside what the control has cost.
func (l limit) allows(p pace, control cost) cost {
	most := cost{noWork: max(control.noWork, p.scale(l.lease), p.scale(l.price)) + p.scale(margin) + busyMachine, exits: control.exits}
	if l.isAtOnce {
		most.noWork = atOnce
	}
	if l.hasNoExit {
		most.exits = 0
	}
	if l.mustExit {
		most.exits = 1
	}
	if l.noWork > 0 {
		most.noWork = p.scale(l.noWork) + busyMachine
	}
	most.newObject, most.failingObject, most.requests = p.scale(l.newObject)+backoffSlack, p.scale(longestRecovery), l.requests
	if l.failingObject > 0 {
		most.failingObject = l.failingObject + backoffSlack
	}
	return most
}

// excess returns each way in which c is worse than most.
func (c cost) excess(most cost) (problems []string) {
	if c.twoLeaders > 0 {
		problems = append(problems, fmt.Sprint("two leaders for ", c.twoLeaders))
	}
	if c.hasStaleEpoch {
		problems = append(problems, "an epoch that does not exceed all earlier ones")
	}
	if c.wasNotReady {
		problems = append(problems, "a replica that is not ready")
	}
	if c.exits > most.exits {
		problems = append(problems, fmt.Sprintf("%d exits, want at most %d", c.exits, most.exits))
	}
	if c.noWork > most.noWork {
		problems = append(problems, fmt.Sprintf("no work for %v, want at most %v", c.noWork, most.noWork))
	}
	if c.newObject > most.newObject {
		problems = append(problems, fmt.Sprintf("the new object: %s, want at most %v", formatDuration(c.newObject), most.newObject))
	}
	if c.failingObject > most.failingObject {
		problems = append(problems, fmt.Sprintf("the failing object: %s, want at most %v", formatDuration(c.failingObject), most.failingObject))
	}
	if c.interruptions > 0 {
		problems = append(problems, fmt.Sprintf("%d failed writes and broken watches", c.interruptions))
	}
	if c.requests > most.requests {
		problems = append(problems, fmt.Sprintf("%d requests, want at most %d", c.requests, most.requests))
	}
	return problems
}

// The control is not judged. client-go tries to release a lost Lease before it stops the work, so it can have two leaders itself.
func TestABadDayCostsNoMoreThanWithALease(t *testing.T) {
	hasNoLimit := func(r row) bool { return r.limit == nil }
	results := selectRows(t, slices.DeleteFunc(slices.Clone(rows), hasNoLimit))
	run := run{cluster: apiserver.StartFor(t).Config, pace: shortPace, wants: func(r row, s setup) bool {
		return s.hasLease || r.limit.bindsRedisAlone
	}}
	run.measure(t, results)
	t.Log("\n" + tables(results))

	for _, r := range results {
		control, hasControl := r.outcome(leaseAlone)
		for _, s := range []setup{redisAlone, bothStores} {
			ours, isMeasured := r.outcome(s)
			if !hasControl || !isMeasured { // a cell that could not be measured has failed the test already
				continue
			}
			problems := ours.excess(r.limit.allows(shortPace, control.cost))
			if r.limit.mustExit && ours.exits == 0 {
				problems = append(problems, "no exit, want one")
			}
			for _, problem := range problems {
				t.Errorf("%s/%s: %s; a Lease alone costs %v%s", r.name, s.name, problem, r.describe(control), ours.history)
			}
		}
	}
}
