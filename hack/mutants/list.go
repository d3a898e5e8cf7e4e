package main

import "slices"

// mutants are the broken variants of the library. Each breaks one rule, most often of exclusion or of the order of epochs.
var mutants = append([]mutant{
	// Exclusion: who acquires.
	{"quorum off by one", "redlock.TestSilentMajorityIsNotContention", "redlock/internal/quorum/quorum.go", []string{
		"func Of(n int) int { return n/2 + 1 }",
		"func Of(n int) int { return max(1, n/2) }"}},
	{"one token for all attempts", "redlock.TestLateCommandsDoNotTouchTheNextHoldersLease", "redlock/lease.go", []string{
		"token: wire.NewToken()}",
		"token: \"0123456789012345678901234567890123456789\"[:wire.TokenLength]}"}},
	{"an acquisition overwrites another client's lease", "test/sim.TestPlans", scripts + "lib/grant.lua", []string{
		"  if held and not has_token(held, token) then return redis.call('PTTL', KEYS[1]) end\n",
		"",
		"if err or held then",
		"if err then"}},
	{"a fenced acquisition overwrites another client's lease", "redlock.TestEveryKindOfNode", scripts + "lib/grant.lua", []string{
		"  if has_token(held, token) then\n",
		"  if held then\n"}},
	{"an answer goes to another command of the pipeline", "redlock.TestAnswersOfABatchGoToTheirCommands", "redlock/internal/transport/execute.go", []string{
		"	_, err = pipe.Exec(ctx)\n",
		"	_, err = pipe.Exec(ctx)\n	for i := range commands[1:] {\n		commands[i].cmd, commands[i+1].cmd = commands[i+1].cmd, commands[i].cmd\n	}\n"}},
	{"a repeat sends the arguments that a hook has changed", "test/clients.TestPrefixHookLeavesOneHolder", "redlock/internal/transport/prepare.go", []string{
		"	cmd.SetFirstKeyPos(int8(len(head)))\n",
		"	cmd.SetFirstKeyPos(int8(len(head)))\n	c.args = cmd.Args()[len(head):]\n"}},
	{"release by plain DEL", "redlock.TestLateCommandsDoNotTouchTheNextHoldersLease", scripts + "lib/lease.lua", []string{
		"= own_lease(token)",
		"= read_lease(), 0"}},
	{"renewal without comparing the token", "redlock.TestLateCommandsDoNotTouchTheNextHoldersLease", scripts + "renew.lua", []string{
		"own_lease(token)",
		"read_lease(), 0"}},
	{"renewal recreates what is gone", "redlock.TestHealingRestoresTheQuorumToken", scripts + "renew.lua", []string{
		"if not held then return refusal end",
		"if not held then redis.call('SET', KEYS[1], token, 'PX', ttl) return 1 end"}},
	{"metadata is replaced in another client's lease", "redlock.TestSetMetadataDoesNotTouchAnotherHoldersLease", scripts + "metadata.lua", []string{
		"own_lease(token)",
		"read_lease(), 0"}},

	// Exclusion: a holder stops before its keys can expire.
	{"validity without drift", "redlock.TestValidityCountsFromTheFirstCommand", "redlock/internal/quorum/quorum.go", []string{
		"return ttl - elapsed - Drift(ttl, factor)",
		"return ttl - elapsed"}},
	{"validity counted from the answers", "redlock.TestValidityCountsFromTheFirstCommand", "redlock/acquire.go", []string{
		"	v, err := a.collect(ctx, l.acquisitionTime())\n",
		"	v, err := a.collect(ctx, l.acquisitionTime())\n	t.from = boottime.Now()\n"}},
	{"a lease is held after its validity", "redlock.TestLeaseIsNotHeldAfterItsValidity", "redlock/term.go", []string{
		"	if t.until.Until() <= 0 {\n		return false\n	}\n	t.state = held\n",
		"	t.state = held\n"}},
	{"renewal counted from the answers", "redlock.TestValidityCountsFromTheFirstCommand", "redlock/renew.go", []string{
		"	if !t.extendValidity(now, a.from, l.m.Validity(a.ttl)) {",
		"	if !t.extendValidity(now, now, l.m.Validity(a.ttl)) {"}},
	{"renewal bounded by the new deadline", "redlock.TestRenewalInFlightIsBoundedByTheOldValidity", "redlock/renew.go", []string{
		"	left := t.capValidity(now, l.m.Validity(r.ttl))\n",
		"	left := l.m.Validity(r.ttl)\n	t.until = now.Add(left)\n"}},
	{"a shorter renewal does not shorten", "redlock.TestLateShorterRenewalDoesNotOutdateTheHolder", "redlock/term.go", []string{
		"	if capped := now.Add(left); t.until.After(capped) {",
		"	if capped := now.Add(left); false {"}},
	{"an expired lease is renewed", "redlock.TestLeaseIsNotHeldAfterItsValidity", "redlock/term.go", []string{
		"	if t.state != held || !t.until.After(now) || !until.After(now) {",
		"	if _ = now; t.state != held {"}},
	{"an unanswered shorter renewal is forgotten", "redlock.TestPendingShorterRenewalLimitsALongerOne", "redlock/renew_attempt.go", []string{
		"			ttl = min(ttl, a.ttl)\n",
		""}},
	{"a majority that does not have the lease is no loss", "redlock.TestNextRenewalReportsADeletedKey", "redlock/renew.go", []string{
		"	case quorum.Refused:\n		return t.l.loseByRenewal(t, r)\n	case quorum.Unknown:",
		"	case quorum.Refused, quorum.Unknown:"}},
	{"a call that finds the lease gone leaves it held", "redlock.TestEveryCallThatFindsTheLeaseGoneEndsIt", "redlock/votes.go", []string{
		"t.lose(why, \"Lease lost: it is gone\")",
		"func() {}"}},
	{"Extend outlasts the lock delay", "redlock.TestLongerExtendDoesNotOutlastTheLockDelay", "redlock/extend.go", []string{
		"l.opts.witness != nil || ",
		""}},
	{"Extend outlasts the restart guard", "redlock.TestLongerExtendDoesNotOutlastTheRestartGuard", "redlock/extend.go", []string{
		" || l.m.cfg.RestartGuard",
		""}},
	{"a loss is not reported at the end of the validity", "redlock.TestSlowLoggerDelaysNoOtherLoss", "redlock/term.go", []string{
		"	at, slack := t.until.Mono(), time.Duration(0)\n",
		"	at, slack := t.until.Mono().Add(MaxExpiry), time.Duration(0)\n"}},
	{"a suspend is not noticed", "redlock/internal/schedule.TestScheduleWakesAllLeasesAfterASuspend", "redlock/internal/schedule/schedule.go", []string{
		"	all := s.last.Suspended() > suspendThreshold\n",
		"	all := false\n"}},
	{"the lease is held while it is being released", "redlock.TestNothingIsHeldFromTheStartOfUnlock", "redlock/release.go", []string{
		"	t, s, was := l.endForRelease()\n	if s == idle",
		"	t, s := l.current()\n	was := l.reporter.holdTime(l)\n	defer l.endForRelease()\n	if s == idle"}},

	// Exclusion: servers that restart empty.
	{"the restart guard trusts a clock that was set forward", "redlock.TestGuardDoesNotTrustTheClockOfARestartedServer", "redlock/guard.go", []string{
		"since(info.Server().RunID); seen {",
		"since(info.Server().RunID); seen && false {"}},
	{"the restart guard is not asked when a renewal gives a node the lease", "redlock.TestRenewalOfANodeThatWasGivenTheLeaseIsGuarded", "redlock/renew_attempt.go", []string{
		"	if yes && l.m.cfg.RestartGuard && !a.t.lease.hasPassedGuard(c.Node) {",
		"	if false {"}},

	// Exclusion: the lock delay.
	{"a renewal leaves the timer behind", "redlock.TestLeaseThatVanishedIsNotFree", scripts + "renew.lua", []string{
		"if KEYS[2] then move_timer() end\n",
		""}},
	{"a missing timer is no evidence", "redlock.TestLeaseThatVanishedIsNotFree", scripts + "lib/delay.lua", []string{
		"record.state == 'open' and not node.timer",
		"false"}},
	{"a missing record is no evidence", "redlock.TestLeaseThatVanishedIsNotFree", scripts + "lib/delay.lua", []string{
		"or caller.expect ~= '' or",
		"or"}},
	{"a lower counter is no evidence", "redlock.TestUserWithoutTheRecordHasALockDelayFromWhatItSaw", scripts + "lib/delay.lua", []string{
		"if less(node.counter, caller.seen) and",
		"if false and"}},
	{"a delay covers a later rollback", "redlock.TestHigherCounterBeginsADelayAgainOnlyIfThisServerHadIt", scripts + "lib/delay.lua", []string{
		" and caller.seen_replid ~= node.replid",
		""}},
	{"another server is no evidence", "redlock.TestRestartFromAnOlderSnapshotDelaysANewcomer", scripts + "lib/delay.lua", []string{
		"if not is_same_server(node) then",
		"if false then"}},
	{"a first replica counts as a loss", "redlock.TestFirstReplicaIsNoLossOfData", scripts + "lib/delay.lua", []string{
		"and record.run == node.run and",
		"and false and"}},
	{"a server that has been a replica counts as the same", "redlock.TestFirstReplicaIsNoLossOfData", scripts + "lib/delay.lua", []string{
		" and not node.promoted\n",
		"\n"}},
	{"a script does without INFO", "redlock.TestFailoverIsNoticedWhereScriptsMayNotCallInfo", "redlock/internal/transport/info.go", []string{
		"			argument = told\n",
		""}},
	{"INFO from before a failover counts", "redlock.TestFailoverIsNoticedWhereScriptsMayNotCallInfo", "redlock/internal/transport/execute.go", []string{
		"changed = now != told",
		"_ = now"}},
	{"a lost counter is not raised", "redlock.TestRestartFromAnOlderSnapshotDelaysANewcomer", scripts + "lib/delay.lua", []string{
		"    raise_counter(node, caller.known)\n",
		""}},
	{"a counter does not catch up with the record", "redlock.TestTwoCountersOfOneLeaseTakeTurnsInSilence", scripts + "lib/delay.lua", []string{
		"  raise_counter(node, node.record.counter or '0')\n",
		""}},
	{"catching up counts as a loss", "internal/wire.TestRulesOfTheLockDelay", scripts + "lib/delay.lua", []string{
		"if loss or went_back or",
		"if node.raised or loss or went_back or"}},
	{"a running timer refuses nothing", "internal/wire.TestRulesOfTheLockDelay", scripts + "delayed_acquire.lua", []string{
		"if left > 0 then",
		"if false then"}},
	{"a term starts no timer", "internal/wire.TestRulesOfTheLockDelay", scripts + "lib/delay.lua", []string{
		"  redis.call('SET', KEYS[4], token, 'PX', KEEP + outlast_address(ttl, caller) - 1)\n",
		""}},
	{"any token stops the timer", "internal/wire.TestRulesOfTheLockDelay", scripts + "lib/delay.lua", []string{
		"if not has_token(node.timer, token) then",
		"if not node.timer then"}},
	{"a delay is shorter than the last term", "internal/wire.TestRulesOfTheLockDelay", scripts + "lib/delay.lua", []string{
		"if less(node.record.ttl or '', caller.ttl) then",
		"if true then"}},
	{"a renewal replaces a delay", "internal/wire.TestRulesOfTheLockDelay", scripts + "renew.lua", []string{
		"if reserved_for(redis.pcall('GET', KEYS[2])) then",
		"if true then"}},
	{"a renewal extends a reservation", "internal/wire.TestRulesOfTheLockDelay", scripts + "renew.lua", []string{
		"if reserved_for(redis.pcall('GET', KEYS[2])) then",
		"if false then"}},
	{"an extended reservation stays", "redlock.TestReservationThatAnOlderReleaseHasExtendedIsDropped", scripts + "lib/delay.lua", []string{
		"  drop_stale_reservation(node, caller)\n  local",
		"  local"}},
	{"only a release reserves the lease", "internal/wire.TestRulesOfTheLockDelay", scripts + "lib/delay.lua", []string{
		"return left > 0 and left",
		"return nil"}},
	{"a health check hides a cut-off", "internal/kube/kubelock.TestFirstFailedHealthCheckGetsTheMarginOnlyInACutOff", "internal/kube/kubelock/cutoff.go", []string{
		"api != nil && api.ProbeCutOff",
		"false && api.ProbeCutOff"}},
	{"a reservation admits anybody", "internal/wire.TestRulesOfTheLockDelay", scripts + "delayed_acquire.lua", []string{
		"if reserved then",
		"if false then"}},
	{"a lost lease is released under running work", "redlock.TestLostLeaseIsReleasedByUnlockOrAtTheEndOfItsTTL", "redlock/term.go", []string{
		"		if !delayed {\n",
		"		if true {\n"}},
	{"a former holder ends a later delay", "redlock.TestLateUnlockDoesNotEndTheDelayOfTheNextHolder", "redlock/delay.go", []string{
		"if !valid || len",
		"if _ = valid; len"}},
	{"a repeated release ends a delay", "redlock.TestRepeatedReleaseEndsNoLockDelay", "redlock/undo.go", []string{
		" && !c.Repeated() {",
		" {"}},
	{"volatile tokens ignore the clock", "redlock.TestVolatileTokensGrowWhenNobodyRemembersThem", "redlock/acquire.go", []string{
		"if !m.cfg.Volatile {",
		"if true {"}},
	{"an unconfirmed renewal counts", "redlock.TestNewPrimaryHoldsOffFromItsFirstConfirmedWrite", "redlock/renew_attempt.go", []string{
		"if yes && c.Unconfirmed() != nil {",
		"if false {"}},
	{"a new primary holds off from its first write", "redlock.TestNewPrimaryHoldsOffFromItsFirstConfirmedWrite", scripts + "lib/delay.lua", []string{
		"    wait_for_replicas(node, caller)\n",
		""}},

	// Exclusion: an address that moves.
	{"a delay ignores the AddressTTL", "test/sim.TestMovingAddressPlans", scripts + "lib/delay.lua", []string{
		"outlast_address(node.record.ttl, caller)",
		"node.record.ttl"}},
	{"the timer of a term ignores the AddressTTL", "redlock.TestAddressTTLBlocksOnlyALeaseThatIsNotReleased", scripts + "lib/delay.lua", []string{
		"KEEP + outlast_address(ttl, caller) - 1",
		"KEEP + ttl - 1"}},
	{"a renewal ignores the AddressTTL", "redlock.TestAddressTTLBlocksOnlyALeaseThatIsNotReleased", "redlock/renew_attempt.go", []string{
		"ttl+t.lease.exchange.margin(&t.l.m.cfg)",
		"ttl"}},
	{"open connections do not count", "redlock.TestAddressTTLBlocksOnlyALeaseThatIsNotReleased", "redlock/address.go", []string{
		"c.AddressTTL + wire.ConnectionLifetime",
		"c.AddressTTL"}},
	{"a client stays with the old server", "connect.TestAddressThatLeadsToAnotherPrimaryHasMoved", "connect/conns.go", []string{
		"c.server.RunID != server.RunID",
		"server.RunID == \"\""}},
	{"a client leaves for a replica", "connect.TestAddressThatLeadsToAnotherPrimaryHasMoved", "connect/follow.go", []string{
		"!info.IsReplica() && ",
		""}},
	{"an idle process takes a lease before it has checked its address", "connect.TestIdleProcessChecksBeforeItTakesALease", "connect/pace.go", []string{
		"p.gate.Store(&gate)",
		""}},
	{"zeros count as an ID", "internal/wire.TestScriptsAndClientsTakeTheSameID", "internal/wire/scripts/lib/node.lua", []string{
		" and string.find(text, '[^0]')",
		""}},

	// A Redis that is slow, or restarts.
	{"a late confirmation is thrown away", "test/sim.TestSlowPlans", "redlock/renew.go", []string{
		"	case verdict != quorum.Granted || a.trustedTTL() < a.ttl:",
		"	case true:"}},
	{"a late confirmation counts from its arrival", "redlock.TestSlowAnswersCostNoLease", "redlock/renew.go", []string{
		"t.extendValidity(boottime.Now(), a.from,",
		"t.extendValidity(boottime.Now(), boottime.Now(),"}},
	{"a late confirmation outlasts a shorter renewal", "redlock.TestLateConfirmationDoesNotOutlastAShorterRenewal", "redlock/renew.go", []string{
		"	t.limitEarlier(r.ttl)\n",
		""}},
	{"a late refusal is thrown away", "redlock.TestLateRefusalEndsTheLease", "redlock/renew.go", []string{
		"	case verdict == quorum.Refused:",
		"	case false:"}},
	{"a slow node gets no more time", "redlock.TestOnlyLocksWithALockDelayWaitForASlowRedis", "redlock/internal/transport/health.go", []string{
		"slowRoundTrips = 5",
		"slowRoundTrips = 0"}},
	{"a term begins without time to stop", "redlock.TestAcquisitionLeavesTimeForARenewalThatIsAsSlow", "redlock/acquire.go", []string{
		"if l.opts.witness == nil {",
		"if true {"}},
	{"a plain lock waits for a slow node", "redlock.TestOnlyLocksWithALockDelayWaitForASlowRedis", "redlock/phase.go", []string{
		"if l.opts.witness == nil {",
		"if false {"}},
	{"all connections wait for a silent server", "redlock.TestManyLeasesLeaveASilentServerForItsSuccessor", "redlock/internal/transport/sender.go", []string{
		"reserve = 4",
		"reserve = 0"}},
	{"only a confirmed renewal heals", "redlock.TestRollingRestartCostsNoLease", "redlock/heal.go", []string{
		"a.votes.Verdict() == quorum.Refused",
		"a.votes.Verdict() != quorum.Granted"}},
	{"a deleted lease is healed", "redlock.TestLeaseThatNoNodeConfirmsIsNotHealed", "redlock/heal.go", []string{
		"a.votes.Granted == 0 || ",
		""}},

	// Exclusion: the work of leaders.
	{"the lease is released before the work has ended", "election.TestStopKeepsTheLeaseUntilTheWorkHasReturned", "election/term.go", []string{
		"	case <-t.Returned().Done():\n",
		"	default:\n"}},
	{"the lease is not renewed while the work ends", "election.TestStopKeepsTheLeaseUntilTheWorkHasReturned", "election/term.go", []string{
		"	// 2. Keep the lease",
		"	t.LeaveToExpire()\n	// 2. Keep the lease"}},
	{"a new term begins before the old work has ended", "test/sim.TestPlans", "election/observe.go", []string{
		"	_ = e.observeUntil(ctx, w, t.Returned())\n	<-t.Returned().Done()\n",
		""}},
	{"the work does not learn of a loss", "test/sim.TestPlans", "internal/candidate/term.go", []string{
		"	case <-t.Lease.Lost():\n",
		""}},
	{"members with different numbers of shards work at the same time", "shards.TestMembersWithAnotherNumberOfShardsWait", "shards/session.go", []string{
		"	case len(others) > 0:\n",
		"	case false:\n"}},
	{"a shard is handed over while its objects are reconciled", "shards/shardctrl.TestShardIsHandedOverWhenItsReconciliationsHaveReturned", "shards/shardctrl/sharding.go", []string{
		"	t.running.Wait()\n",
		""}},

	// Requests to release. The test depends on how sync.Mutex orders its waiters, so this mutant shows that it still hits its race.
	{"a channel from during the first acquisition is never closed", "redlock.TestReleaseRequestedDuringTheFirstAcquisition", "redlock/release_request.go", []string{
		"	return l.latestTerm().request.channel()\n",
		"	t := l.latestTerm()\n	l.mu.Unlock()\n	l.mu.Lock()\n	return t.request.channel()\n"}},

	// Ranks.
	{"a free lease goes to the fastest", "election.TestFreeLeaseGoesToTheBestCandidate", scripts + "delayed_acquire.lua", []string{
		"left <= 0 and not reserved and yield_to_better(node, caller)",
		"false"}},
	{"a rank that has gone delays every handover", "election.TestBetterCandidatesThatHaveDiedDelayOneHandover", scripts + "delayed_acquire.lua", []string{
		"drop_ranks(node, caller)\n",
		""}},
	{"the second best waits as long as the others", "election.TestBetterCandidatesThatHaveDiedDelayOneHandover", "internal/candidate/rank.go", []string{
		"time.Duration(better-1)*period/2",
		"time.Duration(2-better)*period/2"}},
	{"a worse leader stays", "test/sim.TestRankedPlans", "internal/candidate/challenge.go", []string{
		"		c.askToStepDown(ctx, h)\n",
		""}},
	{"a check that flaps moves the leader", "election.TestCheckThatFlapsEverywhereMovesOnlyALeaderThatNeverPasses", "internal/candidate/challenge.go", []string{
		"if read.needsPatience() {",
		"if false {"}},
	{"a common outage moves the leader", "election.TestOutageThatAllShareMovesNothing", "internal/candidate/challenge.go", []string{
		"unableChecks = 3",
		"unableChecks = 0"}},
	{"a priority undoes a handover by name", "election.TestNamedSuccessorKeepsItsTermAgainstAnyPriority", "internal/candidate/rank.go", []string{
		"if r.Pinned {",
		"if false {"}},

	// The order of epochs.
	{"a holder keeps too low an epoch", "redlock.TestHolderWithTooLowATokenIsAskedToRelease", "redlock/supersede.go", []string{
		"h.FencingToken >= token",
		"true"}},
	{"shards keep too low epochs", "shards.TestShardsWithTooLowEpochsGetHigherTerms", "shards/session.go", []string{
		"	s.replaceLowTerms(s.view)\n",
		""}},
	{"the fence is not counted up", "redlock.TestTokensGrowExactly", scripts + "lib/grant.lua", []string{
		"    redis.call('INCR', KEYS[2])\n",
		"    if last == '0' then redis.call('INCR', KEYS[2]) end\n"}},
	{"counters are compared as text", "redlock.TestFenceFloorIsExceeded", scripts + "lib/counter.lua", []string{
		"  if #a ~= #b then return #a < #b end\n",
		""}},
	{"the floor is ignored", "redlock.TestFenceFloorIsExceeded", scripts + "lib/counter.lua", []string{
		"  if less(last, floor) then last = floor end\n",
		""}},
	{"a member forgets the terms of others", "shards.TestMemberGoesDownTogetherWithTheDataOfRedis", "shards/session.go", []string{
		"	s.recordTerms(v)\n",
		""}},
	{"the agreed fence need not be stored by a majority", "redlock.TestNodesThatFailBetweenThePhases", "redlock/acquire.go", []string{
		"		v, err = l.agree(ctx, a)\n",
		"		_, err = l.agree(ctx, a)\n"}},
	{"the agreed fence is not counted up", "redlock.TestTokenOfTheSecondRoundReplacesTheFirst", scripts + "agree.lua", []string{
		"redis.call('SET', KEYS[2], fence)\n",
		""}},
	{"the record misses an agreed fence", "redlock.TestOtherCounterContinuesAfterACrash", scripts + "agree.lua", []string{
		"if KEYS[3] then raise_record() end\n",
		""}},
	{"the agreed fence exceeds one node's only", "redlock.TestQuorumTokenExceedsTheMajority", "redlock/grant.go", []string{
		"		a.t.fence = max(a.t.fence, g.fence)\n",
		"		a.t.fence = g.fence\n"}},
	{"an agreed fence is stored although the counter is not behind", "redlock.TestQuorumTokenOfALateNodeStays", scripts + "agree.lua", []string{
		"if not less(counter, fence) then return stored == fence and 1 or 0 end\n",
		""}},
	{"an agreed fence counts as stored although the counter is not behind", "redlock.TestAgreementDoesNotCountANodeThatKnowsAGreaterToken", scripts + "agree.lua", []string{
		"return stored == fence and 1 or 0 end",
		"return 1 end"}},
	{"an agreed fence is stored for another client's lease", "redlock.TestAgreementDoesNotTouchAnotherHoldersLease", scripts + "agree.lua", []string{
		"own_lease(token)",
		"read_lease(), 0"}},
	{"a proposed fence is stored although the counter is higher", "redlock.TestQuorumTokenOfALateNodeStays", scripts + "lib/grant.lua", []string{
		"if last == floor then",
		"if true then"}},
	{"a proposed fence is not counted up", "redlock.TestQuorumTokensGrowByOne", scripts + "lib/grant.lua", []string{
		"    redis.call('SET', KEYS[2], fence)\n",
		""}},
	{"a proposed fence counts as agreed although a node knows a higher one", "redlock.TestTokenOfTheSecondRoundReplacesTheFirst", "redlock/agree.go", []string{
		"	agreed := t.fence == a.floor\n",
		"	agreed := true\n"}},
}, slices.Concat(orLeaseMutants, crashMutants, apiServerMutants, fencedMutants, watchdogMutants, leftoverMutants, endingMutants, jobMutants)...)
