package main

const endingRules = "internal/kube/kubelock/ending.go"

// endingMutants break the rules at the top of that file.
var endingMutants = []mutant{
	{"a return shortens the margin after a cut-off", "redlockctrl.TestEndingsGiveOneLeader", endingRules, []string{
		"case e.why == cutOff:",
		"case e.why == cutOff && e.stage < returned:"}},
	{"a step-down releases before OnStoppedLeading", "redlockelect.TestEndingsGiveOneLeader", endingRules, []string{
		"case e.stage == returned:",
		"case e.stage >= mayExit:"}},
	{"a manager waits for its events after the release", "redlockctrl.TestStepDownReleasesTheLeaseOnlyAfterTheWaitForEvents", "redlockctrl/start.go", []string{
		"		events.Wait()\n",
		"		defer events.Wait()\n"}},
	{"a step-down releases the lease under running work", "redlockelect.TestEndingsGiveOneLeader", "internal/kube/kubelock/release.go", []string{
		"if isDue && l.wouldCancel(cause) {",
		"if false {"}},
	{"an elector that has given up releases the lease", "resourcelock.TestElectorThatGivesUpLeavesTheLeaseToExpire", endingRules, []string{
		"case end.hasGivenUp:",
		"case false:"}},
}
