package scenario

import (
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

const (
	ttl  = 10 * time.Second
	turn = 100 * time.Millisecond // of a contender, before it is the next one's
)

var onOneRedis = []string{
	contender.Floor, contender.Ours, contender.OursFenced, contender.OursCancellable, contender.OursAutoPipeline,
	contender.Redsync, contender.Redislock, contender.Rueidislock,
}

var onThree = []string{contender.Floor, contender.Ours, contender.OursFenced, contender.Redsync}

var costs = []report.Column{
	{Head: "time", Key: "ns/op", How: report.Median, Unit: report.Time},
	{Head: "to the floor", Key: "ns/op", How: report.Ratio, Unit: report.Times},
	{Head: "CPU", Key: "cpu/op", How: report.Median, Unit: report.Time},
	{Head: "commands", Key: "commands/op", How: report.Median, Unit: report.Fraction},
	{Head: "allocations", Key: "allocs/op", How: report.Median, Unit: report.Count},
	{Head: "bytes", Key: "B/op", How: report.Median, Unit: report.Count},
	{Head: "failed", Key: "failed", How: report.Worst, Unit: report.Count},
}

func pairScenarios() []*Scenario {
	pairsOf := func(goroutines int) func(Size) measure.Task {
		return func(Size) measure.Task {
			return measure.Task{
				Kind: "pairs", Count: goroutines, WarmUp: 20, Window: turn,
				Settings: contender.Settings{TTL: ttl},
			}
		}
	}
	return []*Scenario{{
		Name: "pairs-1", Title: "lock and unlock, 1 goroutine", About: "A free key is locked and unlocked repeatedly.",
		Contenders: onOneRedis, Task: pairsOf(1), Turns: true, Rivals: []string{contender.Redsync}, Columns: costs,
	}, {
		Name: "pairs-64", Title: "lock and unlock, 64 goroutines",
		About:      "The same in 64 goroutines, each with its own key. The time is the total time divided by the number of pairs.",
		Contenders: onOneRedis, Task: pairsOf(64), Turns: true, Columns: costs,
	}}
}

func redlockScenarios() []*Scenario {
	columns := []report.Column{
		{Head: "lock p50", Key: "lock", How: report.P50, Unit: report.Time},
		{Head: "lock p99", Key: "lock", How: report.P99, Unit: report.Time},
		{Head: "unlock p50", Key: "unlock", How: report.P50, Unit: report.Time},
		{Head: "unlock p99", Key: "unlock", How: report.P99, Unit: report.Time},
	}
	withFailed := slices.Concat(columns, costs[len(costs)-1:])
	stepsOf := func(repeat, warmUp int, full, short time.Duration) func(Size) measure.Task {
		return func(s Size) measure.Task {
			return measure.Task{
				Kind: "steps", WarmUp: warmUp, Repeat: repeat, Window: pick(s, full, short),
				Settings: contender.Settings{TTL: ttl},
			}
		}
	}
	return []*Scenario{{
		Name: "redlock", Title: "Redlock on three nodes, 1 goroutine",
		About:      "The same on three servers. Fenced means that a majority agrees on a token.",
		Contenders: onThree, Nodes: 3, Task: stepsOf(1e4, 20, turn, turn), Turns: true, Columns: slices.Concat(columns, costs),
	}, {
		Name: "redlock-refusing", Title: "Redlock, one of three refuses connections",
		About:      "Two servers, and an address that refuses connections.",
		Contenders: onThree, Nodes: 2, Fault: servers.StartRefusing, Task: stepsOf(500, 2, 5*time.Second, time.Second), FullRounds: 3, Columns: withFailed,
	}, {
		Name: "redlock-silent", Title: "Redlock, one of three is silent",
		About:      "Two servers, and one that accepts connections and never answers.",
		Contenders: onThree, Nodes: 2, Fault: servers.StartSilent, Task: stepsOf(500, 2, 5*time.Second, time.Second), FullRounds: 3, Columns: withFailed,
	}}
}
