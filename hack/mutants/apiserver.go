package main

const (
	leaderStays    = "test/sim/orlease.TestLeaderStays"
	leaderReplaced = "test/sim/orlease.TestLeaderThatCannotWorkIsReplaced"
	inKubeAPI      = "internal/kube/kubeapi."
	verdicts       = inKubeAPI + "TestOutageFollowsFromTheRecentAnswers"
	reconnects     = inKubeAPI + "TestAllConnectionsToAServerThatServesNothingAreReplaced"
	requestsWait   = inKubeAPI + "TestFailedRequestWaitsAsItsSenderCanBear"
)

// apiServerMutants break the rules of docs/design/api-server.md.
var apiServerMutants = []mutant{
	{"a revoked token ends no term", leaderReplaced, "internal/kube/kubeapi/monitor.go", []string{
		"v.untrustedFor() < after",
		"true"}},
	{"a second 401 ends the term", leaderStays, "internal/kube/kubeapi/monitor.go", []string{
		"v.untrustedFor() < after",
		"v.untrustedFor() == 0"}},
	{"a write has no more time than a read", leaderStays, "internal/kube/kubeapi/leasecall.go", []string{
		"if kind == Write {",
		"if false {"}},
	{"a slow write closes the connection", "internal/kube/kubeapi.TestPatienceGrowsWhileReconnectingDoesNotHelp", "internal/kube/kubeapi/judge.go", []string{
		"h.silence.hasRead && h.untrustedFor()",
		"h.untrustedFor()"}},
	{"a connection that answers 500 stays open", reconnects, "internal/kube/kubeapi/judge.go", []string{
		"h.untrustedFor() == 0",
		"!h.isAway"}},
	{"a connection that is full of watches stays open", reconnects, "internal/kube/kubeapi/connections.go", []string{
		"closeAll(others)",
		"closeAll(nil)"}},
	{"a slow replica makes way", verdicts, "internal/kube/kubeapi/judge.go", []string{
		"h.allow(maxSilence)",
		"probePeriod"}},
	{"informers flood a server that starts", "internal/kube/kubeapi.TestFiftyInformersShareOnePaceAndOutlastTheStartOfTheServer", "internal/kube/kubeapi/history.go", []string{
		"o == denied && h.isAway",
		"false && h.isAway"}},
	{"only a probe ends an outage", "internal/kube/kubeapi.TestServedRequestEndsTheOutageThoughProbesStillFail", "internal/kube/kubeapi/supervisor.go", []string{
		"!m.queue.repeatOneRead()",
		"true"}},
	{"a follower keeps its cache after a restore", "internal/kube/kubeapi.TestRestoreEndsOnlyAProcessThatHasWatched", "internal/kube/kubeapi/election.go", []string{
		"e.hasStaleCache.Load()",
		"false"}},
	{"a restore ends no term", leaderReplaced, "internal/kube/kubelease/holding.go", []string{
		"h.hasGoneBack.Store(true)",
		"h.hasGoneBack.Store(false)"}},
	{"a write that may have arrived is repeated", requestsWait, "internal/kube/kubeapi/transport.go", []string{
		" || !w.isRead && !isUnsent(err)",
		""}},
	{"a write is repeated after its term", "internal/kube/kubeapi.TestWriteIsNotRepeatedIfItsTermEndsWithTheOutage", "internal/kube/kubeapi/transport.go", []string{
		"!s.isWorking(waiting)",
		"waiting.Err() != nil"}},
	{"an old informer cannot stop", inKubeAPI + "TestInformerThatCannotCancelItsWatchStopsInAnOutage", "internal/kube/kubeapi/transport.go", []string{
		" || isEndlessWatch",
		""}},
	{"an old informer backs off", inKubeAPI + "TestInformerThatCannotCancelItsWatchDoesNotBackOff", "internal/kube/kubeapi/transport.go", []string{
		"return emptyWatch(r, answer), nil",
		"return final(answer, err)"}},
	{"one cluster closes the connection of all", inKubeAPI + "TestClusterThatFailsLeavesTheOthersOfItsGatewayAlone", "internal/kube/kubeapi/livez.go", []string{
		"m.RecordAddress(server)",
		""}},
	{"probes queue for a credential plugin", inKubeAPI + "TestPluginThatHangsHoldsOneProbeAndNoInformer", "internal/kube/kubeapi/livez.go", []string{
		"!l.awaitsCredentials.CompareAndSwap(false, true)",
		"false"}},
	{"a probe has a replaced token", inKubeAPI + "TestFailureOfLivezIsDoubtedWithTheCurrentToken", "internal/kube/kubeapi/livez.go", []string{
		`header.Set("Authorization", *latest)`,
		""}},
	{"metrics hide a lost etcd", inKubeAPI + "TestConnectionToAServerWithoutEtcdIsReplacedThoughMetricsAreServed", "internal/kube/kubeapi/request.go", []string{
		"!corePath.MatchString(path)",
		"false"}},
	{"a dry run deposes the leader", leaderStays, "internal/kube/kubelock/orlease.go", []string{
		"if s.object == nil { //",
		"if true { //",
		"DryRun(ctx, nil,",
		"DryRun(ctx, s.object,"}},
	{"a follower ignores its own slow reads", "test/sim/orlease.TestOverloadThatAllShareEndsNoTerm", "internal/kube/orlease/trial.go", []string{
		"	if f.Doubt.Lasts() {",
		"	if false {"}},
	{"a short lease shortens the timeout of a write", "internal/kube/kubelease.TestSlowOrLostRenewalSucceedsWithOneWrite", "internal/kube/kubeapi/leasecall.go", []string{
		"max(e.cfg.LeaseDuration(), MinWriteTimeout)",
		"e.cfg.LeaseDuration()"}},
	{"a conflict discards the success of another copy", "internal/kube/kubelease.TestSlowOrLostRenewalSucceedsWithOneWrite", "internal/kube/kubelease/client.go", []string{
		"copies.Load() == 1",
		"true"}},
	{"one write of a follower deposes the leader", "internal/kube/orlease.TestFollowerAsksOnlyAfterTwoWritesBetweenWhichTheLeaderHadTime", "internal/kube/orlease/trial.go", []string{
		"f.Trial.Writes >= 2",
		"f.Trial.Writes >= 1"}},
}
