package report

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// limit is a goal for this library: a metric must not exceed a number, or that many times another result.
type limit struct {
	figure
	most float64
	of   figure // optional
}

var limits = append([]limit{
	{figure: figure{"pairs-1", contender.Ours, "to the floor"}, most: 1.3},
	{figure: figure{"pairs-1", contender.Ours, "allocations"}, most: 40},

	// go-redis takes about 700 bytes. Most of the rest is the state of the term and of its two
	// commands, which cannot be reused, because a late reply may still touch it.
	{figure: figure{"pairs-1", contender.Ours, "bytes"}, most: 2800},

	{figure: figure{"pairs-64", contender.Ours, "to the floor"}, most: 0.8},
	{figure: figure{"handover-10", contender.Ours, "p50"}, most: 0.8 * ms},
	{figure: figure{"handover-10", contender.Ours, "p99"}, most: 10 * ms},
	{figure: figure{"handover-10", contender.Ours, "idle commands"}, most: 0.2}, // The first of the ten looks at the key about once a second.

	// These two depend on the CPU, which slowness does not measure.
	{
		figure: figure{"elections-led", contender.OursElection, "CPU per second"},
		most:   1.05, of: figure{"elections-led", contender.OursFenced, "CPU per second"},
	},
	// Redis sets this pace. Each election begins with a read and an acquisition, and both are long
	// scripts that check for lost data. They take as much CPU time as etcd needs, in one thread.
	{
		figure: figure{"elections-led", contender.OursElection, "all begun after"},
		most:   1.2, of: figure{"elections-led", contender.Etcd, "all begun after"},
	},
	{figure: figure{"elections-led", contender.OursElection, "memory"}, most: 12 * kib},
	{figure: figure{"elections-led", contender.OursElection, "lost"}, most: 0},
	{figure: figure{"elections-led", contender.OursElection, "not begun"}, most: 0},
	{
		figure: figure{"elections-handover-3", contender.OursElection, "p50"},
		most:   1, of: figure{"elections-handover-3", contender.Etcd, "p50"},
	},
	{
		figure: figure{"elections-handover-100", contender.OursElection, "p50"},
		most:   1.5, of: figure{"elections-handover-100", contender.Etcd, "p50"},
	},
	{figure: figure{"lock-delay", contender.OursDelayed, "handover to plain"}, most: 1.25},
	{figure: figure{"lock-delay", contender.OursDelayed, "renewal to plain"}, most: 1.1},
	{figure: figure{"slow-elections", contender.OursElection, "lost"}, most: 0},
	{figure: figure{"slow-elections", contender.OursElection, "not begun"}, most: 0},

	{figure: figure{"cron-1000", contender.Ours, "all started after"}, most: 1000 * ms},
	{figure: figure{"cron-1000", contender.Ours, "idle commands"}, most: 0},
	{
		figure: figure{"cron-10000", contender.Ours, "CPU"},
		most:   12, of: figure{"cron-1000", contender.Ours, "CPU"},
	},
	{
		figure: figure{"cron-set-10000", contender.Ours, "CPU"},
		most:   12, of: figure{"cron-set-1000", contender.Ours, "CPU"},
	},
	{figure: figure{"cron-set-10000", contender.Ours, "slowest trigger"}, most: 100 * ms},
	{figure: figure{"cron-set-10000", contender.Ours, "idle commands"}, most: 0},
}, busyLimits()...)

// busyLimits are the same for all our contenders on a busy key. Failure rates are in percent.
func busyLimits() (all []limit) {
	for _, name := range contender.OurHandlers {
		all = append(all,
			limit{figure: figure{"busy-healthy", name, "failure rate"}, most: 0},
			limit{figure: figure{"busy-killed", name, "failure rate"}, most: 1},
			limit{figure: figure{"busy-hung", name, "failure rate"}, most: 1},
			limit{figure: figure{"busy-hung", name, "wait p50"}, most: 50 * ms},
			limit{figure: figure{"busy-two-hung", name, "failure rate"}, most: 10},
		)
	}
	return all
}

const (
	ms  = 1e6 // a millisecond in nanoseconds
	kib = 1 << 10

	// tolerance is the factor by which a check accepts a missed limit, because the machine may be busy.
	tolerance = 1.5

	// goalPair is the time of the floor for lock and unlock on the machine for which the limits in milliseconds were set.
	goalPair = 0.085 * ms
)

// verdict is the result of comparing a measurement with its limit.
type verdict string

const (
	met       verdict = "met"
	missed    verdict = "missed, within the tolerance"
	failed    verdict = "FAILED" // beyond the tolerance, or without a result
	notJudged verdict = ""       // its scenario was not run
)

// judge returns the verdict on a limit, and the value that it allows.
func (r *Report) judge(l limit) (v verdict, allowed float64) {
	relative := l.of != figure{}
	if r.scenario(l.scenario) == nil || relative && r.scenario(l.of.scenario) == nil {
		return notJudged, 0
	}
	measured, found := r.value(l.figure)
	allowed, tolerated := l.most, tolerance
	if relative {
		other, otherFound := r.value(l.of)
		allowed, found = l.most*other, found && otherFound
	} else if r.unit(l.figure) == Time {
		tolerated *= r.slowness()
	}
	switch {
	case !found || measured > allowed*tolerated:
		return failed, allowed
	case measured > allowed:
		return missed, allowed
	}
	return met, allowed
}

// slowness returns how much slower the machine is than the one for which limits were set. It is 1 for a faster one, or if unknown.
func (r *Report) slowness() float64 {
	pair, _ := r.value(figure{"pairs-1", contender.Floor, "time"})
	return max(1, pair/goalPair)
}

// Failed reports whether a scenario misses one of its limits by more than the tolerance.
func (r *Report) Failed(scenario string) bool {
	for _, l := range limits {
		if v, _ := r.judge(l); l.scenario == scenario && v == failed {
			return true
		}
	}
	return false
}

// WriteVerdicts writes the verdict on each limit of the measured scenarios.
func (r *Report) WriteVerdicts(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, l := range limits {
		if v, allowed := r.judge(l); v != notJudged {
			most := r.unit(l.figure).Format(allowed)
			_, _ = fmt.Fprintf(t, "%s\t%s\t%s\t%s\tat most %s\t%s\n", // Flush reports an error
				l.scenario, l.contender, l.metric, r.format(l.figure), most, v)
		}
	}
	return t.Flush()
}
