package main

const (
	leaderStays    = "test/sim/orlease.TestLeaderStays"
	leaderReplaced = "test/sim/orlease.TestLeaderThatCannotWorkIsReplaced"
	verdicts       = "internal/kubeapi.TestOutageFollowsFromTheRecentAnswers"
	reconnects     = "internal/kubeapi.TestAllConnectionsToAServerThatServesNothingAreReplaced"
	requestsWait   = "internal/kubeapi.TestFailedRequestWaitsAsItsSenderCanBear"
)

// apiServerMutants break the rules of docs/design/api-server.md.
var apiServerMutants = []mutant{
	{"a revoked token ends no term", leaderReplaced, "internal/kubeapi/monitor.go", []string{
		"v.untrustedFor() < after",
		"true"}},
	{"a second 401 ends the term", leaderStays, "internal/kubeapi/monitor.go", []string{
		"v.untrustedFor() < after",
		"v.untrustedFor() == 0"}},
	{"a write has no more time than a read", leaderStays, "internal/kubeapi/leasecall.go", []string{
		"if kind == Write {",
		"if false {"}},
	{"a slow write closes the connection", "internal/kubeapi.TestPatienceGrowsWhileReconnectingDoesNotHelp", "internal/kubeapi/judge.go", []string{
		"h.silence.hasRead && h.untrustedFor()",
		"h.untrustedFor()"}},
	{"a connection that answers 500 stays open", reconnects, "internal/kubeapi/judge.go", []string{
		"h.untrustedFor() == 0",
		"!h.isAway"}},
	{"a connection that is full of watches stays open", reconnects, "internal/kubeapi/connections.go", []string{
		"closeAll(others)",
		"closeAll(nil)"}},
	{"a slow replica makes way", verdicts, "internal/kubeapi/judge.go", []string{
		"h.allow(maxSilence)",
		"probePeriod"}},
	{"informers flood a server that starts", "internal/kubeapi.TestFiftyInformersShareOnePaceAndOutlastTheStartOfTheServer", "internal/kubeapi/history.go", []string{
		"o == denied && h.isAway",
		"false && h.isAway"}},
	{"only a probe ends an outage", "internal/kubeapi.TestServedRequestEndsTheOutageThoughProbesStillFail", "internal/kubeapi/supervisor.go", []string{
		"!m.queue.repeatOneRead()",
		"true"}},
	{"a follower keeps its cache after a restore", "internal/kubeapi.TestRestoreEndsOnlyAProcessThatHasWatched", "internal/kubeapi/election.go", []string{
		"e.hasStaleCache.Load()",
		"false"}},
	{"a restore ends no term", leaderReplaced, "internal/kubelease/holding.go", []string{
		"h.hasGoneBack.Store(true)",
		"h.hasGoneBack.Store(false)"}},
	{"a write that may have arrived is repeated", requestsWait, "internal/kubeapi/transport.go", []string{
		" || !w.isRead && !isUnsent(err)",
		""}},
	{"a write is repeated after its term", "internal/kubeapi.TestWriteIsNotRepeatedIfItsTermEndsWithTheOutage", "internal/kubeapi/transport.go", []string{
		"!s.isWorking(waiting)",
		"waiting.Err() != nil"}},
	{"a dry run deposes the leader", leaderStays, "internal/kubelock/orlease.go", []string{
		"if s.object == nil { //",
		"if true { //",
		"DryRun(ctx, nil,",
		"DryRun(ctx, s.object,"}},
	{"one write of a follower deposes the leader", leaderStays, "internal/orlease/trial.go", []string{
		"f.Trial.Writes >= 2",
		"f.Trial.Writes >= 1"}},
}
