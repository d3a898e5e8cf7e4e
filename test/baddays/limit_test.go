//go:build envtest

package baddays

import (
	"fmt"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
)

const (
	margin      = 5 * time.Second // by which we may exceed a Lease, with the default durations
	busyMachine = time.Second     // for late processes and requests, which no pace shortens

	// backoffSlack is added to the wait of an object. An informer whose watch has expired pauses for up to 1.6 s at any pace.
	backoffSlack = 3 * time.Second

	// manyWrites is added to the wait of a day's objects, which are created and reconciled one by one.
	manyWrites = 2 * time.Second

	// atOnce is for a median. With short durations, a young follower that polls needs at least 400 ms.
	atOnce = 300 * time.Millisecond
)

// limit says what a row may cost in each set-up that it binds. The zero value is for a row that costs a Lease nothing.
type limit struct {
	// lease is the usual time without work with a Lease alone. One run of the control can be shorter by two polls of up to 4.4 s
	// each, so the longer of the two times counts. A margin for that luck would hide a wait of a whole LeaseDuration.
	lease time.Duration

	price             time.Duration // instead of lease, in a row that we are known to lose
	isAtOnce          bool          // the follower must not wait for a poll
	hasNoExit         bool          // even if the control has one
	bindsRedisAlone   bool          // as well
	mustExit          bool          // Exactly one process exits.
	isBoundByWrites   bool          // The objects wait mostly for their own writes, so on a busy machine the control sets their limit.
	redisAloneMayExit bool          // Its leader may exit once, whatever the control does.

	// These bounds do not depend on the control.
	noWork              time.Duration
	newObject           time.Duration
	failingObject       time.Duration // No pace shortens it, because the back-off of a work queue decides it.
	requests            int
	took                time.Duration
	moreForShards       time.Duration // It is added to newObject.
	moreForRedlockelect time.Duration // It is added to newObject.
	fixed               time.Duration // It is added to noWork and newObject, for the times that no pace shortens.
}

// isJudged reports whether the short form runs a cell. The control runs too.
func (r row) isJudged(s setup) bool {
	return !s.hasShortLease && (s != redisAlone || r.stage == traps || r.limit.bindsRedisAlone)
}

// allows returns the highest cost that is right, beside what the control has cost.
func (r row) allows(s setup, control cost) cost {
	l, p := r.limit, shortPace.in(r.stage)
	most := cost{noWork: max(control.noWork, p.scale(l.lease), p.scale(l.price)) + p.scale(margin) + busyMachine, exits: control.exits}
	if l.isAtOnce {
		most.noWork = atOnce
	}
	if l.hasNoExit {
		most.exits = 0
	}
	if l.mustExit || l.redisAloneMayExit && !s.hasLease {
		most.exits = 1
	}
	if l.noWork > 0 {
		most.noWork = p.scale(l.noWork) + l.fixed + busyMachine
	}
	most.newObject, most.failingObject, most.requests = p.scale(l.newObject)+l.fixed+backoffSlack, p.scale(longestRecovery), l.requests
	if l.failingObject > 0 {
		most.failingObject = l.failingObject + backoffSlack
	}
	if r.stage == days {
		most.newObject += manyWrites
	}
	if l.isBoundByWrites {
		most.newObject = max(most.newObject, control.newObject+backoffSlack)
	}
	if s.way.hasShards() {
		most.newObject += p.scale(l.moreForShards)
	}
	if s.way.hasRedlockelect() {
		most.newObject += p.scale(l.moreForRedlockelect)
	}
	most.took, most.suspension = p.scale(l.took)+backoffSlack, most.newObject
	most.writes = control.writes - 2 // This is a lower bound. A write at either end of the fault may or may not count.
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
	if c.took > most.took {
		problems = append(problems, fmt.Sprintf("the row's figure: %s, want at most %v", formatDuration(c.took), most.took))
	}
	if c.suspension > most.suspension {
		problems = append(problems, fmt.Sprintf("the suspension: %s, want at most %v", formatDuration(c.suspension), most.suspension))
	}
	if c.blindTicks > 0 {
		problems = append(problems, fmt.Sprintf("%d ticks on a replica that is cut off", c.blindTicks))
	}
	if c.writes < most.writes {
		problems = append(problems, fmt.Sprintf("%d writes, want at least %d", c.writes, most.writes))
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
	results := selectRows(t, func(r row) bool { return r.limit != nil })
	run := run{server: apiserver.StartFor(t), pace: shortPace, wants: row.isJudged}
	run.measure(t, results)
	t.Log("\n" + formatTables(results))

	for _, r := range results {
		control, hasControl := r.outcome(leaseAlone)
		for _, s := range r.table.setups {
			ours, isMeasured := r.outcome(s)
			if s == leaseAlone || !hasControl || !isMeasured { // a cell that could not be measured has failed the test already
				continue
			}
			problems := ours.excess(r.allows(s, control.cost))
			if r.limit.mustExit && ours.exits == 0 {
				problems = append(problems, "no exit, want one")
			}
			for _, problem := range problems {
				t.Errorf("%s/%s: %s; a Lease alone costs %v%s", r.name, s.name, problem, r.describe(control), ours.history)
			}
		}
	}
}
