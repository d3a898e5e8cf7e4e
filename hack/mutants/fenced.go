package main

const (
	formerLeader = "fenced.TestWriteRefusesTheFormerLeader"
	overtaken    = "fenced.TestWriteFailsIfTheSuccessorOvertakesIt"
	comparison   = "fenced.TestTermIsComparedWithItsOwnElection"
)

// fencedMutants break the comparison of epochs in package fenced, or the condition that makes it atomic.
var fencedMutants = []mutant{
	// The comparison.
	{"a fence ignores the stored epoch", formerLeader, "fenced/conditional.go", []string{
		"	if later > 0 {\n",
		"	if false {\n"}},
	{"a fence accepts the epoch before the stored one", formerLeader, "fenced/stamp.go", []string{
		"last > t.epoch {",
		"last > t.epoch+1 {"}},
	{"a fence ignores an epoch without a record", comparison, "fenced/stamp.go", []string{
		"if s.epoch > recordedEpoch(s.records[s.election]) {",
		"if false {"}},
	{"a fence records an old client's epoch as its own", comparison, "fenced/stamp.go", []string{
		"strconv.FormatUint(s.epoch, 10) + inherited",
		"strconv.FormatUint(s.epoch, 10)"}},
	{"a status or a deletion leaves no stamp", formerLeader, "fenced/conditional.go", []string{
		"w.stamping == noPatch ||",
		"true ||"}},
	{"a fence trusts the reply of a dry run", "fenced.TestDryRunDoesNotCountAsAStamp", "fenced/read.go", []string{
		"case at.version != \"\" && at.version != version:",
		"default:"}},
	{"any object with the mark of a ReplicaSet keeps its stamp", "fenced.TestOtherObjectsWithTheMarkOfAReplicaSetAreFenced", "fenced/revision.go", []string{
		"r.isOfDeployment && kind",
		"r.isOfDeployment || kind"}},

	// The condition.
	{"a fenced update has no condition", overtaken, "fenced/client.go", []string{
		"	obj.SetResourceVersion(at.version)\n",
		""}},
	{"a fenced merge patch has no condition", overtaken, "fenced/patch.go", []string{
		"if at.version != \"\" {",
		"if false {"}},
	{"a fenced JSON patch has no condition", overtaken, "fenced/jsonpatch.go", []string{
		"	steps = append(steps, step{Op: \"add\", Path: versionPath, Value: encode(at.version)})\n",
		""}},
	{"a fenced apply has no condition", overtaken, "fenced/apply.go", []string{
		"		sent.ResourceVersion = at.version\n",
		""}},
	{"a fenced deletion has no condition", overtaken, "fenced/delete.go", []string{
		", ResourceVersion: &at.version}",
		"}"}},
	{"a fenced write to a missing object has no condition", "fenced.TestApplyThatWouldCreateFailsIfTheSuccessorCreatesFirst", "fenced/revision.go", []string{
		"return revision{version: absent}, nil",
		"return revision{}, nil"}},
}
