package scenario

import (
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
)

const (
	slow = 10 * time.Millisecond  // the round trip to another zone, or to a busy server
	far  = 100 * time.Millisecond // to another continent
)

// holdingContenders can hold many leases. The floor pipelines the renewals in one goroutine.
var holdingContenders = []string{
	contender.Floor, contender.Ours, contender.OursAutoPipeline, contender.Redsync, contender.Redislock, contender.Rueidislock,
}

// holding is the task of many leases. A short run halves their number and all times, so the load is the same.
func holding(s Size, count int, ttl, renew time.Duration) measure.Task {
	scale := pick(s, 1, 2)
	return measure.Task{
		Kind: "leases", Count: count / scale, Patience: 10 * time.Second / time.Duration(scale),
		Window:   pick(s, 20*time.Second, 6*time.Second),
		Settings: contender.Settings{TTL: ttl / time.Duration(scale), Renew: renew / time.Duration(scale)},
	}
}

func manyScenarios() []*Scenario {
	lost := []report.Column{
		{Head: "lost", Key: "lost", How: report.Worst, Unit: report.Count},
		{Head: "not acquired", Key: "not acquired", How: report.Worst, Unit: report.Count},
	}
	return []*Scenario{{
		Name: "leases", Title: "10 000 leases in one process",
		About: "TTL 10 s, renewed every 3 s, for 20 s. CPU is the process's in this time. The floor is one goroutine that sends 500 " +
			"renewals in a pipeline. redsync and bsm/redislock do not renew leases; here a goroutine for each lease does. Memory is the " +
			"live heap and the stacks, per lease. Goroutines are those of all leases together.",
		Contenders: holdingContenders, FullRounds: 3,
		Task: func(s Size) measure.Task { return holding(s, 10_000, 10*time.Second, 3*time.Second) },
		Columns: append([]report.Column{
			{Head: "CPU", Key: "cpu", How: report.Median, Unit: report.Time},
			{Head: "CPU to the floor", Key: "cpu", How: report.Ratio, Unit: report.Times},
			{Head: "memory", Key: "memory", How: report.Median, Unit: report.Bytes},
			{Head: "goroutines", Key: "goroutines", How: report.Worst, Unit: report.Count},
			{Head: "commands per second", Key: "commands/s", How: report.Median, Unit: report.Count},
			{Head: "all acquired after", Key: "acquisition", How: report.Median, Unit: report.Time},
		}, lost...),
	}, {
		Name: "waiters", Title: "1000 idle waiters in one process",
		About: "All wait for one lease that another client keeps. Memory is the live heap and the stacks, including that of the waiting " +
			"goroutine. Commands are counted per waiter and second.",
		Contenders: waitingContenders, FullRounds: 3,
		Task: func(s Size) measure.Task {
			return measure.Task{
				Kind: "waiters", Count: 1000, Window: pick(s, 5*time.Second, time.Second), Settings: contender.Settings{TTL: ttl},
			}
		},
		Columns: []report.Column{
			{Head: "memory", Key: "memory", How: report.Median, Unit: report.Bytes},
			{Head: "commands", Key: "commands", How: report.Median, Unit: report.Fraction},
			{Head: "CPU per second", Key: "cpu", How: report.Median, Unit: report.Time},
		},
	}, {
		Name: "slow-pairs", Title: "a round trip of 10 ms, 128 goroutines",
		About:      "Each locks and unlocks a key of its own.",
		Contenders: onOneRedis, RoundTrip: slow, FullRounds: 5, Rivals: contender.Peers,
		Task: func(s Size) measure.Task {
			return measure.Task{
				Kind: "pairs", Count: 128, WarmUp: 2, Window: pick(s, 3*time.Second, time.Second),
				Settings: contender.Settings{TTL: ttl},
			}
		},
		Columns: []report.Column{
			{Head: "pairs per second", Key: "pairs/s", How: report.Median, Unit: report.Count},
			{Head: "failed", Key: "failed", How: report.Worst, Unit: report.Count},
		},
	}, {
		Name: "slow-leases", Title: "a round trip of 10 ms, 10 000 leases",
		About:      "As \"10 000 leases in one process\". A lease that is not acquired within 10 s is not tried again.",
		Contenders: holdingContenders, RoundTrip: slow, FullRounds: 1,
		Task:    func(s Size) measure.Task { return holding(s, 10_000, 10*time.Second, 3*time.Second) },
		Columns: lost,
	}, {
		Name: "far-leases", Title: "a round trip of 100 ms, 500 leases",
		About:      "TTL 5 s, renewed every 1.5 s.",
		Contenders: holdingContenders, RoundTrip: far, FullRounds: 1,
		Task:    func(s Size) measure.Task { return holding(s, 500, 5*time.Second, 1500*time.Millisecond) },
		Columns: lost,
	}}
}
