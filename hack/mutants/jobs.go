package main

// jobMutants break the rules in "The rules" and "Suspend, resume, trigger and stop" of docs/jobs.md, in the order of that page.
var jobMutants = []mutant{
	// Each tick runs once, is skipped, or is reported as missed.
	{"a tick runs twice", "cronjob.TestTickRunsOnceWhateverTheClocksAndSendsNothingInBetween", "cronjob/plan.go", []string{
		"		l.Waiting = time.Time{}\n		l.beginRun(tick, job, f)\n",
		"		if l.Tick.Equal(tick) {\n			l.Waiting = time.Time{}\n		}\n		l.beginRun(tick, job, f)\n"}},
	{"a missed tick is not reported", "cronjob.TestOnlyTheLatestMissedTickRunsAndOnlyWithinItsDeadline", "cronjob/ledger.go", []string{
		"		l.missed++\n",
		""}},

	// A late tick still runs.
	{"a late tick is missed within its deadline", "cronjob.TestDailyTickIsMissedAfterANightWithoutReplicasUnlessItsDeadlineIsLong", "cronjob/ledger.go", []string{
		"Add(-job.StartingDeadline)",
		"Add(-time.Second)"}},
	{"a tick runs after its deadline", "cronjob.TestDailyTickIsMissedAfterANightWithoutReplicasUnlessItsDeadlineIsLong", "cronjob/ledger.go", []string{
		"l.Waiting.Before(l.oldest)",
		"false"}},
	{"the earliest overdue tick is kept instead of the latest", "cronjob.TestOnlyTheLatestMissedTickRunsAndOnlyWithinItsDeadline", "cronjob/ledger.go", []string{
		"			l.missWaitingTick()\n			l.Waiting = tick\n",
		"			l.Waiting = runs.Earliest(l.Waiting, tick)\n"}},

	// Runs do not overlap.
	{"a run does not keep its lease", "cronjob.TestTickWaitsForTheRunInProgressOnAnyReplica", "cronjob/run.go", []string{
		"term.RunContext(work)",
		"context.WithCancel(work)\n	_ = term.Release(work)"}},

	// A failed run is repeated only with Retries.
	{"a failed run is repeated without Retries", "cronjob.TestPanicIsOneFailedRun", "cronjob/ledger.go", []string{
		"r.Retried < j.Retries",
		"r.Retried < max(j.Retries, 1)"}},
	{"a failed run gets one retry too few", "cronjob.TestRetriesEnd", "cronjob/ledger.go", []string{
		"r.Retried < j.Retries",
		"r.Retried+1 < j.Retries"}},
	{"a run that panics has succeeded", "cronjob.TestPanicIsOneFailedRun", "cronjob/run.go", []string{
		"case runs.StackOf(err) != \"\":\n		return err",
		"case runs.StackOf(err) != \"\":\n		return nil"}},
	{"a run that times out counts as interrupted", "cronjob.TestRunThatTimesOutFailsAndIsNotRepeatedAfterALossOfData", "cronjob/run.go", []string{
		"term.RunContext(work)",
		"term.RunContext(work)\n	held, expire := context.WithTimeout(held, cmp.Or(job.Timeout, redlock.MaxExpiry))\n	defer expire()"}},
	{"later retries of a run wait no longer", "cronjob.TestRetriesEnd", "cronjob/ledger.go", []string{
		"j.RetryDelay << min(r.Retried, 5)",
		"j.RetryDelay"}},

	// An interrupted run is taken over.
	{"the run of a dead process is not taken over", "cronjob.TestRunOfADeadProcessIsTakenOverUpToTheLimit", "cronjob/plan.go", []string{
		"if l.mayTakeOver(job) {",
		"if l.mayTakeOver(job) && l.HasStopped() {"}},
	{"the run of a stopping replica counts as failed", "cronjob.TestTakeoversAfterAStopDoNotBackOff", "cronjob/run.go", []string{
		"held.Err() != nil",
		"!term.Held()"}},
	{"a run that loses its lease counts as failed", "cronjob.TestRunThatLosesItsLeaseIsTakenOverAndHasNotFailed", "cronjob/run.go", []string{
		"held.Err() != nil",
		"work.Err() != nil"}},
	{"a takeover gets another tick", "cronjob.TestTakeoversAfterAStopDoNotBackOff", "cronjob/plan.go", []string{
		"l.beginRun(l.Tick, job, f)\n			p.mustRun = true",
		"l.beginRun(l.now, job, f)\n			p.mustRun = true"}},
	{"a takeover gets the token of the interrupted run", "cronjob.TestTakeoversAfterAStopDoNotBackOff", "cronjob/plan.go", []string{
		"if l.mayTakeOver(job) {",
		"if l.mayTakeOver(job) {\n			f.epoch = l.Fence"}},
	{"the first takeover waits longer than the LeaseDuration", "cronjob.TestTakeoversBackOff", "cronjob/ledger.go", []string{
		"l.Start, shortPause(leaseDuration),",
		"l.Start, 2*leaseDuration,"}},
	{"a tick is taken over beyond the BackoffLimit", "cronjob.TestRunOfADeadProcessIsTakenOverUpToTheLimit", "cronjob/ledger.go", []string{
		"l.Takeovers() < job.BackoffLimit",
		"l.Takeovers() <= job.BackoffLimit"}},
	{"an abandoned tick counts as succeeded", "cronjob.TestRunOfADeadProcessIsTakenOverUpToTheLimit", "cronjob/plan.go", []string{
		"l.finishRun(errAbandoned)",
		"l.finishRun(nil)"}},

	// A replica that stops has a grace period.
	{"a run gets no grace period", "cronjob.TestStoppingReplicaEndsItsRunAfterTheGracePeriod", "cronjob/scheduler.go", []string{
		"context.WithCancelCause(context.WithoutCancel(ctx))",
		"context.WithCancelCause(ctx)"}},
	{"a run outlasts the grace period", "cronjob.TestStoppingReplicaEndsItsRunAfterTheGracePeriod", "cronjob/scheduler.go", []string{
		"terminate(context.Cause(ctx))",
		""}},

	// Runs pause after a Redis restart.
	{"runs pause for less than a LeaseDuration", "cronjob.TestLockDelayMissesNoTick", "redlock/internal/witness/witness.go", []string{
		"TTL: max(ttl, m.lastTTL),",
		"TTL: ttl / 2,"}},
	{"a new job does not pause on a Volatile Redis", "cronjob.TestFirstRunOnAVolatileRedisSaysWhyItWaitsAndThatIsNoError", "redlock/witness.go", []string{
		"Volatile: m.cfg.Volatile,",
		""}},
	{"a lock delay counts against the StartingDeadline", "cronjob.TestLockDelayMissesNoTick", "cronjob/ledger.go", []string{
		".Add(-f.extension)",
		""}},

	// Suspend and Resume.
	{"a suspended job runs its ticks", "cronjob.TestSuspendedTicksAreSkippedAndNotMissed", "cronjob/ledger.go", []string{
		"if l.isSuspendedAt(tick) {",
		"if l.Suspend {"}},
	{"a waiting tick runs after Suspend", "cronjob.TestSuspendSkipsATickThatWaitsForTheEndOfARun", "cronjob/ledger.go", []string{
		"latest.IsOn || !l.Waiting.After(",
		"!latest.IsOn && !l.Waiting.After("}},
	{"a skipped tick counts as missed", "cronjob.TestSuspendedTicksAreSkippedAndNotMissed", "cronjob/ledger.go", []string{
		"if l.isSuspendedAt(tick) {",
		"if l.isSuspendedAt(tick) {\n			l.missed++"}},
	{"Suspend ends the run in progress", "cronjob.TestSuspendedTicksAreSkippedAndNotMissed", "cronjob/plan.go", []string{
		"p.mustStop = ",
		"p.mustStop = l.Suspension.IsOn || "}},
	{"Suspend prevents a takeover", "cronjob.TestTickThatBeganBeforeSuspendIsTakenOverAndRetried", "cronjob/ledger.go", []string{
		"return !isOutdated &&",
		"return !isOutdated && !l.Suspension.IsOn &&"}},
	{"Suspend prevents a retry", "cronjob.TestTickThatBeganBeforeSuspendIsTakenOverAndRetried", "cronjob/ledger.go", []string{
		"r.Outcome == runs.Failed &&",
		"r.Outcome == runs.Failed && !r.Suspension.IsOn &&"}},
	{"Resume leaves the job suspended", "cronjob.TestSuspendedTicksAreSkippedAndNotMissed", "cronjob/control.go", []string{
		"name, runs.Resume)",
		"name, runs.Suspend)"}},
	{"Resume catches up a skipped tick", "cronjob.TestSuspensionOutlivesAllReplicas", "cronjob/ledger.go", []string{
		"latest.IsOn || !tick.After(latest.ChangedAt)",
		"latest.IsOn",
		"latest.IsOn || !l.Waiting.After(latest.ChangedAt)",
		"latest.IsOn"}},

	// Trigger.
	{"a suspended job ignores a trigger", "cronjob.TestTriggerAfterSuspendGivesOneRunAndResumesNothing", "cronjob/plan.go", []string{
		"case l.Awaits(l.requests) &&",
		"case l.Awaits(l.requests) && !l.Suspension.IsOn &&"}},
	{"a trigger gives more than one run", "cronjob.TestTriggersWaitForTheRunInProgressAndGiveOneRun", "internal/runs/lastrun.go", []string{
		"= at, r.firstFence(epoch), 0",
		"= at.Add(-1), r.firstFence(epoch), 0"}},
	{"a request does not wake the replicas", "cronjob.TestTriggeredRunBeginsAtOnceAndMovesNoTick", "cronjob/session.go", []string{
		"w.redis.Subscribe(w.wake)",
		"w.redis.Subscribe(func() {})"}},
	{"a trigger during a run is dropped", "cronjob.TestTriggersWaitForTheRunInProgressAndGiveOneRun", "cronjob/ledger.go", []string{
		"r = r.Finish(result, now)",
		"r = r.Finish(result, now)\n	r.TriggeredAt = now"}},
	{"a trigger moves the next tick", "cronjob.TestTriggeredRunBeginsAtOnceAndMovesNoTick", "cronjob/plan.go", []string{
		"l.beginTriggeredRun(job, f)",
		"l.beginTriggeredRun(job, f)\n		l.Through, l.Next = l.now, job.next(l.now)"}},

	// Stop.
	{"Stop does not end the context of the run", "cronjob.TestStoppedRunIsCancelledAndNeitherTakenOverNorRetried", "cronjob/run.go", []string{
		"		stop(ErrStopped)\n",
		""}},
	{"a stopped run does not count as cancelled", "cronjob.TestStoppedRunIsCancelledAndNeitherTakenOverNorRetried", "cronjob/run.go", []string{
		"context.Cause(stoppable) == ErrStopped",
		"false"}},
	{"a stopped run is taken over", "cronjob.TestStopEndsATickThatWaitsForItsTakeoverOrItsRetry", "cronjob/plan.go", []string{
		"if l.requests.Stops(l.LastRun) {",
		"if l.requests.Stops(l.LastRun) && l.Outcome != runs.Running {"}},
	{"Stop leaves a waiting retry", "cronjob.TestStopEndsATickThatWaitsForItsTakeoverOrItsRetry", "cronjob/plan.go", []string{
		"if l.requests.Stops(l.LastRun) {",
		"if l.requests.Stops(l.LastRun) && l.Outcome == runs.Running {"}},
	{"Stop leaves a waiting trigger", "cronjob.TestStoppedRunIsCancelledAndNeitherTakenOverNorRetried", "internal/runs/control.go", []string{
		"Latest(r.triggersThrough(), c.Stop.At)",
		"r.triggersThrough()"}},
	{"Stop also ends later ticks", "cronjob.TestStoppedRunIsCancelledAndNeitherTakenOverNorRetried", "internal/runs/control.go", []string{
		" && c.Stop.Tick.Equal(r.Tick)",
		""}},
}
