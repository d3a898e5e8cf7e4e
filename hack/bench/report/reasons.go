package report

import "github.com/ndyakov/go-redlock/hack/bench/contender"

// reasons explain missed limits, by scenario, contender and metric. The page shows a reason only while its limit is missed.
var reasons = map[limitName]string{
	{"handover-1", contender.Ours, "p50"}:    slowMachine,
	{"handover-10", contender.Ours, "p50"}:   slowMachine,
	{"handover-100", contender.Ours, "p50"}:  slowMachine,
	{"handover-1000", contender.Ours, "p50"}: slowMachine,
}

const slowMachine = "of 0.9 ms, 0.6 ms pass until the message of the release arrives, because the server and the client have slept for " +
	"20 ms and have to be woken. The acquisition takes 0.3 ms. So the limit depends on the machine: compare rueidislock, which waits " +
	"for the same message, in the same run."

type limitName struct{ scenario, contender, metric string }

func (l Limit) name() limitName { return limitName{l.Scenario, l.Contender, l.Metric} }
