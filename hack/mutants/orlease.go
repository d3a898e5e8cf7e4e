package main

const randomFaults = "test/sim/orlease.TestRandomFaultsGiveOneLeaderAsSoonAsALeaseDoes"
const majorityOfLeader = "internal/kube/kubelock.TestOrLeaseNeedsItsProofOnAMajorityOfTheLeadersNodes"

// orLeaseMutants break the rules of docs/design/or-lease.md.
var orLeaseMutants = []mutant{
	// 1. A term begins with the Lease alone.
	{"a Lease is taken before its duration", randomFaults, "internal/kube/orlease/follower.go", []string{
		"f.Unchanged >= f.Lease.Duration",
		"f.Unchanged >= f.Lease.Duration/2"}},
	{"a new term needs Redis", "test/sim/orlease.TestBadDaysCostWhatTheyCostALease", "internal/kube/orlease/follower.go", []string{
		"case f.IsExpired() && !f.Lease.NeedsRedis:",
		"case f.IsExpired() && !f.Lease.NeedsRedis && f.Redis != Unknown:"}},
	{"the epoch on the Lease is no floor", "internal/kube/kubelock.TestOrLeaseIsSupersededAlsoWithoutRedis", "internal/kube/kubelock/orlease.go", []string{
		"	attempt.Floor = s.epoch\n",
		""}},
	{"a failed read begins the wait again", "test/sim/orlease.TestBadDaysCostWhatTheyCostALease", "internal/kube/orlease/follower.go", []string{
		"{ f.HasFailed = true }",
		"{ f.HasFailed, f.Unchanged = true, 0 }"}},

	// 2. The mark.
	{"a marked Lease states the LeaseDuration", "test/sim/orlease.TestLeaderThatLivesOnRedisIsTheOnlyOne", "internal/kube/kubelease/format.go", []string{
		"cmp.Or(claim.Stated, claim.LeaseDuration)",
		"min(cmp.Or(claim.Stated, claim.LeaseDuration), claim.LeaseDuration)"}},
	{"a leader lives on Redis for any time", "test/sim/orlease.TestLeaderThatLivesOnRedisIsTheOnlyOne", "internal/kube/orlease/leader.go", []string{
		"min(v.Mark, v.Copy)",
		"v.Copy"}},
	{"a copy is renewed on any server", "internal/kube/kubelock.TestOrLeaseLivesOnNoOtherServerThanTheMarkedOne", "redlock/hook.go", []string{
		"return len(x.reports) == 1 && ",
		"return false && "}},

	// 3. The mark is given up first, and only while the API server answers.
	{"a leader counts on its mark until the removal is confirmed", "internal/kube/kubelock.TestOrLeaseGivesUpItsMarkBeforeItRemovesIt", "internal/kube/kubelock/orlease_renew.go", []string{
		"	t.setMark(t.nextMark(apiHasAnswered))\n	if t.lease.marked != orlease.NoCopy {",
		"	next := t.nextMark(apiHasAnswered)\n	if next != orlease.NoCopy {\n		t.setMark(next)",
		"	case kubelease.EndsTerm(err):",
		"	case err == nil && claim.Mark == nil:\n		t.lease.validUntil = sent.Add(claim.LeaseDuration)\n		t.setMark(orlease.NoCopy)\n	case kubelease.EndsTerm(err):"}},
	{"a silent Redis is given up without the API server", "test/sim/orlease.TestLeaderStays", "internal/kube/orlease/leader.go", []string{
		"l.RedisAnswers || keepsSilentCopy",
		"l.RedisAnswers || keepsSilentCopy && false"}},
	{"a silent Redis is never given up", "test/sim/orlease.TestBadDaysCostWhatTheyCostALease", "internal/kube/orlease/leader.go", []string{
		" && !l.APIHasAnswered",
		""}},

	// 4. The proof.
	{"a marked Lease is taken without a vacancy check", "test/sim/orlease.TestLeaderThatLivesOnRedisIsTheOnlyOne", "internal/kube/orlease/follower.go", []string{
		"case f.HasCopyEnded && (",
		"case ("}},
	{"any server gives a vacancy check", "test/sim/orlease.TestLeaderThatLivesOnRedisIsTheOnlyOne", "internal/wire/place.go", []string{
		"case !p.hasServer(r):",
		"case false:"}},
	{"a replica gives a vacancy check", "internal/kube/kubelock.TestOrLeaseTakesNoProofFromAServerWithTheSameHistory", "internal/wire/place.go", []string{
		"if len(p.Servers) == 0 {",
		"if p.ReplID != \"\" {"}},
	{"other nodes of Redlock give a vacancy check", majorityOfLeader, "internal/wire/place.go", []string{
		"if len(p.Servers) == 0 {",
		"if len(p.Servers) == 0 || p.ReplID == Majority {"}},
	{"one node of Redlock gives a vacancy check", majorityOfLeader, "internal/kube/kubelock/orlease.go", []string{
		"case quorum < s.mark.Quorum:",
		"case false:"}},
	{"a copy is known by the name on the Lease", "internal/kube/kubelock.TestOrLeaseKnowsTheCopyAfterTheHolderIsRenamed", "internal/kube/kubelock/orlease.go", []string{
		"&& s.mark.Names(h)",
		"&& false"}},
	{"another database gives a vacancy check", "internal/kube/kubelock.TestOrLeaseTakesNoProofFromAnotherNameOrDatabase", "internal/wire/place.go", []string{
		"r.Counter < p.Epoch",
		"false"}},
	{"another name gives a vacancy check", "internal/kube/kubelock.TestOrLeaseTakesNoProofFromAnotherNameOrDatabase", "internal/kube/kubelock/orlease.go", []string{
		"s.mark.Election != s.candidate.Election",
		"false"}},
	{"a damaged counter spoils the epochs", "test/sim/orlease.TestHarmToRedisDelaysNoLeader", "redlock/hook.go", []string{
		"counter > wire.MaxSoundCounter",
		"false"}},
	{"a vacancy check skips the lock delay", "internal/wire.TestCopiesOfTermsThatAnotherStoreHasDecided", scripts + "copy.lua", []string{
		"if left > 0 and is_vacancy_check == '1' then return report(node, left, left, timer) end\n",
		""}},
	{"a copy ends the lock delay that it has skipped", "internal/kube/kubelock.TestOrLeaseLeavesTheLockDelayThatItsCopyHasSkipped", "redlock/hook.go", []string{
		"r.KeepsTimer = !r.Copy.IsVacancyCheck",
		"r.KeepsTimer = false && !r.Copy.IsVacancyCheck"}},
	{"a leader of an earlier release needs no vacancy check", "internal/kube/kubelock.TestOrLeaseNeedsRedisAfterATermThatBeganWithBothStores", "internal/kube/kubelease/format.go", []string{
		"l.NeedsRedis = note.Epoch != Epoch(object)",
		"l.NeedsRedis = false"}},

	// 5. Only the Lease ends a term.
	{"a leader that has lost Redis stops", "test/sim/orlease.TestLeaderStays", "internal/kube/kubelock/orlease_term.go", []string{
		"if v.Left() <= 0 {",
		"if v.Left() <= 0 || t.redis.copy != nil && !t.redis.copy.Held() {"}},
	{"a leader takes back a Lease that a later holder has released", "internal/kube/kubelock.TestOrLeaseEndsAfterALaterHolderHasReleasedTheLease", "internal/kube/kubelease/holding.go", []string{
		"return acquired != nil && ",
		"return false && acquired != nil && "}},
}
