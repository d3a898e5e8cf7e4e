package report

import (
	"fmt"
	"math"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// Limit is a goal for this library.
type Limit struct {
	Scenario  string
	Contender string
	Metric    string // the head of a column
	Bound     bound
}

// limits are all limits. A limit of 0 is exact. For the others see tolerance.
var limits = []Limit{
	{"pairs-1", contender.Ours, "to the floor", nearFloorOrRedsync},
	{"pairs-1", contender.Ours, "allocations", atMost(40)},
	{"pairs-1", contender.OursFenced, "to the floor", nearFloorOrRedsync},
	{"pairs-64", contender.Ours, "to the floor", atMost(0.8)},
	{"redlock", contender.Ours, "to the floor", atMost(1.25)},
	{"redlock", contender.OursFenced, "to the floor", atMost(1.6)},

	{"redlock-refusing", contender.Ours, "lock p50", likeHealthy},
	{"redlock-refusing", contender.Ours, "unlock p50", twiceHealthy},
	{"redlock-refusing", contender.OursFenced, "lock p50", likeHealthy},
	{"redlock-refusing", contender.OursFenced, "unlock p50", twiceHealthy},
	{"redlock-silent", contender.Ours, "lock p50", likeHealthy},
	{"redlock-silent", contender.Ours, "unlock p50", twiceHealthy},
	{"redlock-silent", contender.OursFenced, "lock p50", likeHealthy},
	{"redlock-silent", contender.OursFenced, "unlock p50", twiceHealthy},

	{"handover-1", contender.Ours, "p50", atMost(0.8 * ms)},
	{"handover-1", contender.Ours, "p99", atMost(10 * ms)},
	{"handover-1", contender.Ours, "commands", atMost(12)},
	{"handover-1", contender.Ours, "idle commands", atMost(keepAlive)},
	{"handover-10", contender.Ours, "p50", atMost(0.8 * ms)},
	{"handover-10", contender.Ours, "p99", atMost(10 * ms)},
	{"handover-10", contender.Ours, "commands", atMost(12)},
	{"handover-10", contender.Ours, "idle commands", atMost(keepAlive / 10)},
	{"handover-100", contender.Ours, "p50", atMost(0.8 * ms)},
	{"handover-100", contender.Ours, "p99", atMost(10 * ms)},
	{"handover-100", contender.Ours, "commands", atMost(12)},
	{"handover-100", contender.Ours, "idle commands", atMost(keepAlive / 100)},
	{"handover-1000", contender.Ours, "p50", atMost(0.8 * ms)},
	{"handover-1000", contender.Ours, "p99", atMost(10 * ms)},
	{"handover-1000", contender.Ours, "commands", atMost(12)},
	{"handover-1000", contender.Ours, "idle commands", atMost(keepAlive / 1000)},
	{"crash", contender.Ours, "p50", atMost(3 * ms)},
	{"silence", contender.Ours, "two hold for, at most", none},

	{"leases", contender.Ours, "CPU to the floor", atMost(4)},
	{"leases", contender.Ours, "goroutines", atMost(100)}, // a constant, not one for each
	{"leases", contender.Ours, "memory", atMost(2.5 * kib)},
	{"leases", contender.Ours, "lost", none},
	{"leases", contender.Ours, "not acquired", none},
	{"waiters", contender.Ours, "memory", atMost(4 * kib)},
	{"waiters", contender.Ours, "commands", atMost(keepAlive / 1000)},

	{"slow-pairs", contender.Ours, "pairs per second", asBestPeer},
	{"slow-leases", contender.Ours, "lost", none},
	{"slow-leases", contender.Ours, "not acquired", none},
	{"far-leases", contender.Ours, "lost", none},
	{"far-leases", contender.Ours, "not acquired", none},

	{"cron-1000", contender.Ours, "all started after", atMost(1000 * ms)},
	{"cron-1000", contender.Ours, "idle commands", none},
	{"cron-10000", contender.Ours, "CPU", timesIn("cron-1000", 12, 0, "12 times that of 1000")},

	{"replica-pairs", contender.Ours, "to the floor", atMost(1.3)},
	{"replica-elections", contender.OursElection, "lost", none},
	{"replica-elections", contender.OursElection, "not begun", none},

	{"elections-led", contender.OursElection, "CPU per second", atMost(59 * ms)},
	{"elections-led", contender.OursElection, "CPU to plain leases", atMost(1.5)},
	{"elections-led", contender.OursElection, "memory", atMost(12 * kib)},
	{"elections-led", contender.OursElection, "all begun after", atMost(1400 * ms)},
	{"elections-led", contender.OursElection, "lost", none},
	{"elections-led", contender.OursElection, "not begun", none},
	{"elections-handover-3", contender.OursElection, "p50", times(1, contender.Etcd)},
	{"elections-handover-100", contender.OursElection, "p50", times(1.5, contender.Etcd)},
	{"lock-delay", contender.OursDelayed, "handover to plain", atMost(1.1)},
	{"lock-delay", contender.OursDelayed, "renewal to plain", atMost(1.1)},
	{"slow-elections", contender.OursElection, "lost", none},
	{"slow-elections", contender.OursElection, "not begun", none},
}

const (
	ms  = 1e6 // a millisecond in nanoseconds
	kib = 1 << 10

	// keepAlive is the number of commands per second that a process may send while all wait: go-redis pings an idle subscription
	// every few seconds.
	keepAlive = 1

	// tolerance is the factor by which a check accepts a missed limit, because the machine may be busy.
	tolerance = 1.5

	// goalPair is the time of the floor for lock and unlock on the machine for which the limits in milliseconds were set.
	goalPair = 0.085 * ms
)

// bound is the value of a limit. It is unknown if it depends on something that was not measured.
type bound struct {
	of      func(r *Report, l Limit) (allowed float64, known bool)
	atLeast bool
	formula string // where it is not a constant
	needs   string // another scenario, without which there is no verdict
}

func atMost(v float64) bound {
	return bound{of: func(*Report, Limit) (float64, bool) { return v, true }}
}

var none = atMost(0)

var (
	likeHealthy  = timesIn("redlock", 3, 5*ms, "three times healthy and 5 ms")
	twiceHealthy = timesIn("redlock", 2, 0, "twice healthy")
)

// timesIn compares with the same contender in another scenario.
func timesIn(scenario string, factor, extra float64, formula string) bound {
	return bound{formula: formula, needs: scenario, of: func(r *Report, l Limit) (float64, bool) {
		there, found := r.value(scenario, l.Contender, l.Metric)
		return factor*there + extra, found
	}}
}

// times compares with another contender in the same scenario.
func times(factor float64, other string) bound {
	return bound{formula: fmt.Sprintf("%gx %s", factor, other), of: func(r *Report, l Limit) (float64, bool) {
		value, found := r.value(l.Scenario, other, l.Metric)
		return factor * value, found
	}}
}

// nearFloorOrRedsync bounds a ratio to the floor.
var nearFloorOrRedsync = bound{
	formula: "1.3x or redsync's",
	of: func(r *Report, l Limit) (float64, bool) {
		redsync, _ := r.value(l.Scenario, contender.Redsync, l.Metric)
		return max(1.3, redsync), true
	},
}

// asBestPeer compares with the best of the other libraries in the same scenario.
var asBestPeer = bound{
	atLeast: true,
	formula: "the best peer's",
	of: func(r *Report, l Limit) (best float64, found bool) {
		for _, peer := range contender.Peers {
			if v, ok := r.value(l.Scenario, peer, l.Metric); ok {
				best, found = math.Max(best, v), true
			}
		}
		return best, found
	},
}

// Verdict is the result of comparing a measurement with its limit.
type Verdict struct {
	Limit
	Title             string // of the scenario
	Measured, Allowed string
	Met               bool
	Failed            bool // by more than the tolerance, or not measured at all
}

// Check compares the measured scenarios with the limits.
func (r *Report) Check() (verdicts []Verdict) {
	for _, l := range limits {
		s := r.scenario(l.Scenario)
		if s == nil {
			continue
		}
		allowed, comparable := l.Bound.of(r, l)
		if l.Bound.needs != "" && r.scenario(l.Bound.needs) == nil {
			continue // only part was run
		}
		measured, found := r.value(l.Scenario, l.Contender, l.Metric)
		v := Verdict{Limit: l, Title: s.Title, Measured: "failed", Allowed: "unknown", Failed: !found || !comparable}
		unit := s.unit(l.Metric)
		if found {
			v.Measured = unit.Format(measured)
		}
		if comparable {
			v.Allowed = l.Bound.describe(unit, allowed)
		}
		if found && comparable {
			tolerated := tolerance
			if unit == Time && l.Bound.formula == "" {
				tolerated *= r.slowness()
			}
			v.Met, v.Failed = l.Bound.compare(measured, allowed, tolerated)
		}
		verdicts = append(verdicts, v)
	}
	return verdicts
}

// slowness returns how much slower the machine is than the one for which limits were set. It is 1 for a faster one, or if unknown.
func (r *Report) slowness() float64 {
	pair, _ := r.value("pairs-1", contender.Floor, "time")
	return math.Max(1, pair/goalPair)
}

func (b bound) compare(measured, allowed, tolerated float64) (met, failed bool) {
	if b.atLeast {
		return measured >= allowed, measured < allowed/tolerated
	}
	return measured <= allowed, measured > allowed*tolerated
}

func (b bound) describe(unit Unit, allowed float64) string {
	sign := "≤"
	if b.atLeast {
		sign = "≥"
	}
	text := fmt.Sprintf("%s %s", sign, unit.Format(allowed))
	if b.formula != "" {
		text += " (" + b.formula + ")"
	}
	return text
}

// References returns what limits, plots and the election table refer to: scenario, metric and, for limits, contender.
func References() (names []string) {
	for _, l := range limits {
		names = append(names, l.Scenario+", "+l.Metric+", "+l.Contender)
	}
	for _, p := range plots {
		for _, g := range p.groups {
			names = append(names, g.scenario+", "+g.metric)
		}
	}
	for _, row := range electionRows {
		names = append(names, row.scenario+", "+row.metric)
	}
	return names
}
