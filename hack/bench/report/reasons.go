package report

import "github.com/ndyakov/go-redlock/hack/bench/contender"

// reasons explain missed limits, by scenario, contender and metric. The page shows a reason only while its limit is missed.
var reasons = map[limitName]string{
	{"pairs-1", contender.Ours, "to the floor"}:       handOff,
	{"pairs-1", contender.OursFenced, "to the floor"}: handOff + " It also has no fencing token, which needs a script.",
	{"replica-pairs", contender.Ours, "to the floor"}: handOff,

	{"redlock", contender.Ours, "to the floor"}:       lastNode,
	{"redlock", contender.OursFenced, "to the floor"}: lastNode + " It also has no fencing token, which needs a script.",

	{"handover-1", contender.Ours, "p50"}:    slowMachine,
	{"handover-10", contender.Ours, "p50"}:   slowMachine,
	{"handover-100", contender.Ours, "p50"}:  slowMachine,
	{"handover-1000", contender.Ours, "p50"}: slowMachine,

	{"elections-led", contender.OursElection, "memory"}: "a heap profile shows about 5 KiB. The rest is two stacks: that of the work, " +
		"and that of the caller, which grows to 8 KiB and is too deep for the runtime to shrink it.",
	{"elections-led", contender.OursElection, "CPU per second"}: "the limit is in milliseconds, so it depends on the machine. " + renewalsOnly,
	{"elections-led", contender.OursElection, "CPU to plain leases"}: renewalsOnly + " Those of an election name a second key, and " +
		"its state is spread over more memory.",
	{"elections-led", contender.OursElection, "all begun after"}: "each candidate subscribes, reads the lease and acquires it, with the " +
		"long scripts of the lock delay. In a CPU profile of the client, allocation and the scanning of 20 000 new stacks take the most time.",
	{"elections-handover-100", contender.OursElection, "p50"}: "every follower is woken and reads who leads, and here all share 2 cores " +
		"with the server. In a CPU profile their commands and system calls take most of the time. etcd wakes one candidate.",
	{"lock-delay", contender.OursDelayed, "handover to plain"}: "the release and each acquisition also read the record, the timer and " +
		"the replication ID, and write two more keys. By the server's slow log these three scripts take about 80 us longer together, " +
		"and the log that it syncs is almost three times as long. So the ratio is higher on a faster disk, or a slower CPU.",
	{"lock-delay", contender.OursDelayed, "renewal to plain"}: "the script moves the timer too, and the server logs both writes as a transaction.",
}

const lastNode = "most of the difference is in Unlock, which waits for the third node so that it can name one that failed. The floor " +
	"returns at the majority. Their CPU profiles have the same shape."

const renewalsOnly = "a CPU profile shows only the renewals: their commands, the system calls for the clock and the network, and the " +
	"heap of the schedule."

const handOff = "each command is handed to the goroutine that batches for its node, and the answer is handed back. In a CPU profile, " +
	"waking threads takes 14 % of the time. The floor sends in the caller's goroutine."

const slowMachine = "of 0.9 ms, 0.6 ms pass until the message of the release arrives, because the server and the client have slept for " +
	"20 ms and have to be woken. The acquisition takes 0.3 ms. So the limit depends on the machine: compare rueidislock, which waits " +
	"for the same message, in the same run."

type limitName struct{ scenario, contender, metric string }

func (l Limit) name() limitName { return limitName{l.Scenario, l.Contender, l.Metric} }
