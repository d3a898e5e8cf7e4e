package scenario

import (
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

func busyScenarios() []*Scenario {
	return []*Scenario{
		busy("busy-healthy", servers.Redlock, measure.Fault{}),
		busy("busy-killed", servers.Redlock, measure.Fault{Nodes: 1, Signal: syscall.SIGKILL}),
		busy("busy-hung", servers.Redlock, measure.Fault{Nodes: 1, Signal: syscall.SIGSTOP}),
		busy("busy-two-hung", servers.RedlockOfFive, measure.Fault{Nodes: 2, Signal: syscall.SIGSTOP}),
	}
}

// busy is the request handler of docs/locks.md on one key, while some nodes have a fault.
func busy(name string, nodes servers.StoreKind, fault measure.Fault) *Scenario {
	return &Scenario{
		Name: name, Contenders: contender.Handlers, Store: nodes, FullRounds: 1,
		// redsync runs alone, because its waiters can take all of the CPU when they pile up.
		SideBySide: contender.OurHandlers,
		Task: func(s Size) measure.Task {
			return measure.Task{
				Kind: "busy", Fault: fault,
				Count: 40, Window: pick(s, 20*time.Second, 10*time.Second),
				Hold: 5 * time.Millisecond, Patience: 2 * time.Second,
				Settings: contender.Settings{TTL: 5 * time.Second},
			}
		},
		Columns: []report.Column{
			{Head: "succeeded", Key: "succeeded", How: report.Median, Unit: report.Percent},
			{Head: "failure rate", Key: "failure rate", How: report.Median, Unit: report.Percent},
			{Head: "wait p50", Key: "wait", How: report.P50, Unit: report.Time},
			{Head: "wait p99", Key: "wait", How: report.P99, Unit: report.Time},
		},
	}
}
