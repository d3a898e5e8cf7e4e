package main

// crashMutants break the rules of docs/design/or-lease.md#a-crashed-leader.
var crashMutants = []mutant{
	{"a proof of death trusts the Pod's name", randomFaults, "internal/candidate/crash.go", trustsName},
	{"a proof of death in Redis alone trusts the Pod's name", "test/sim.TestPlans", "internal/candidate/crash.go", trustsName},
	{"a second process of an instance has a proof", "internal/candidate.TestOnlyTheNextInstanceOfItsContainerEndsATerm", "internal/candidate/instance.go", []string{
		" && former.ID != i.ID",
		""}},
	{"the end of a crashed copy stops the timer", "internal/candidate.TestEndOfACrashedTermEndsNoLockDelay", "internal/candidate/crash.go", []string{
		"request.KeepsTimer = h.IsCopy",
		"request.KeepsTimer = false"}},
	{"an instance outlasts the write of another process", "internal/kube/kubelease.TestInstanceCountsOnlyUntilAnotherProcessWrites", "internal/kube/kubelease/crash.go", []string{
		" || !note.RenewTime.Equal(object.Spec.RenewTime)",
		""}},
}

// trustsName takes the part of an identity before "_" for the Pod, as the default identity has it.
var trustsName = []string{
	"	\"time\"\n",
	"	\"strings\"\n	\"time\"\n",
	"bool { return c.instance.follows(term.Instance) }",
	`bool {
	if name, _, _ := strings.Cut(c.Identity, "_"); strings.HasPrefix(term.HolderIdentity, name+"_") {
		term.Instance.Pod = c.instance.Pod
	}
	return c.instance.follows(term.Instance)
}`,
}
