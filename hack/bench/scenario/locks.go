package scenario

import (
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

// turn is the time of one contender, before it is the next one's.
const turn = 100 * time.Millisecond

var pairColumns = []report.Column{
	{Head: "time", Key: "ns/op", How: report.Median, Unit: report.Time},
	{Head: "to the floor", Key: "ns/op", How: report.Ratio, Unit: report.Times},
	{Head: "allocations", Key: "allocs/op", How: report.Median, Unit: report.Count},
	{Head: "bytes", Key: "B/op", How: report.Median, Unit: report.Count},
	{Head: "failed", Key: "failed", How: report.Worst, Unit: report.Count},
}

func pairs(goroutines int, window time.Duration) func(Size) measure.Task {
	return func(Size) measure.Task {
		return measure.Task{Kind: "pairs", Count: goroutines, Window: window, Settings: contender.Settings{TTL: 10 * time.Second}}
	}
}

func lockScenarios() (all []*Scenario) {
	for _, goroutines := range []int{1, 64} {
		all = append(all, &Scenario{
			Name:       fmt.Sprint("pairs-", goroutines),
			Contenders: append([]string{contender.Floor}, contender.Libraries...), Floor: contender.Floor, Turns: true,
			Task: pairs(goroutines, turn), Columns: pairColumns,
		}, &Scenario{
			Name:       fmt.Sprint("redlock-", goroutines),
			Contenders: contender.Redlocks, Floor: contender.Redsync, Store: servers.Redlock, Turns: true,
			Task: pairs(goroutines, turn), Columns: pairColumns,
		})
	}
	all = append(all, &Scenario{ // The contenders take no turns, because each leaves work in the background that would slow the other.
		Name:       "redlock-silent",
		Contenders: contender.Redlocks, Floor: contender.Redsync, Store: servers.RedlockWithASilentNode, FullRounds: 5,
		Task: pairs(1, 2*time.Second), Columns: pairColumns,
	})
	return append(all, &Scenario{
		Name: "handover-10", Contenders: contender.Libraries, FullRounds: 3,
		Task: func(s Size) measure.Task {
			return measure.Task{
				Kind: "handover", Count: 10, Hold: 20 * time.Millisecond, Idle: pick(s, 2*time.Second, 500*time.Millisecond),
				Repeat: pick(s, 100, 30), Window: pick(s, 10*time.Second, 1500*time.Millisecond),
				Settings: contender.Settings{TTL: time.Minute},
			}
		},
		Columns: []report.Column{
			{Head: "p50", Key: "handover", How: report.P50, Unit: report.Time},
			{Head: "p99", Key: "handover", How: report.P99, Unit: report.Time},
			{Head: "idle commands", Key: "idle commands", How: report.Median, Unit: report.Fraction},
		},
	})
}
