package scenario

import (
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
)

func replicaScenarios() []*Scenario {
	return []*Scenario{{
		Name: "replica-pairs", Title: "lock and unlock with ReplicaAcks",
		About:      "One goroutine, and one replica that confirms each acquisition. The floor sends SET and WAIT in one pipeline.",
		Contenders: []string{contender.Floor, contender.Ours}, Replicated: true, Turns: true, Columns: costs,
		Task: func(Size) measure.Task {
			return measure.Task{Kind: "pairs", Count: 1, WarmUp: 20, Window: turn, Settings: contender.Settings{TTL: ttl, ReplicaAcks: 1}}
		},
	}, {
		Name: "replica-elections", Title: "10 000 elections with ReplicaAcks",
		About:      "As \"10 000 elections in one process\", for 20 s, with one replica and without persistence.",
		Contenders: []string{contender.OursElection}, Replicated: true, FullRounds: 1, Columns: leadingCosts,
		Task: func(s Size) measure.Task {
			t := leading(20*time.Second, 16*time.Second)(s)
			t.ReplicaAcks = 1
			return t
		},
	}}
}
