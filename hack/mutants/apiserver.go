package main

const (
	leaderStays    = "test/sim/orlease.TestLeaderStays"
	leaderReplaced = "test/sim/orlease.TestLeaderThatCannotWorkIsReplaced"
	verdicts       = "internal/kubeapi.TestJudgeSeesTheRecentAnswers"
	requestsWait   = "internal/kubeapi.TestFailedRequestWaitsAsItsSenderCanBear"
)

// apiServerMutants break the rules of docs/design/api-server.md.
var apiServerMutants = []mutant{
	{"a revoked token ends no term", leaderReplaced, "internal/kubeapi/judge.go", []string{
		"case h.hasAnswered() && ",
		"case false && "}},
	{"a second 401 ends the term", leaderStays, "internal/kubeapi/judge.go", []string{
		"Sub(h.firstUnauthorized) >= d.deadline()",
		"Sub(h.firstUnauthorized) > 0"}},
	{"a write has no more time than a read", leaderStays, "internal/kubeapi/judge.go", []string{
		"if kind == Write {",
		"if false {"}},
	{"a slow write closes the connection", verdicts, "internal/kubeapi/judge.go", []string{
		"if h.hasTriedRead {",
		"if !h.silentSince.IsZero() {"}},
	{"a connection that answers 500 stays open", "internal/kubeapi.TestConnectionThatServesNothingIsReplaced", "internal/kubeapi/judge.go", []string{
		"case min(silence,",
		"case !h.isAway && min(silence,"}},
	{"a slow replica makes way", verdicts, "internal/kubeapi/judge.go", []string{
		"d.RetryPeriod*5/4",
		"d.RetryPeriod"}},
	{"informers flood a server that starts", "internal/kubeapi.TestFiftyInformersShareOneProbeAndWaitUntilTheServerIsReady", "internal/kubeapi/judge.go", []string{
		"case h.isStarting(d, now) || ",
		"case "}},
	{"a follower keeps its cache after a restore", "internal/kubeapi.TestRestoreEndsOnlyAProcessThatHasWatched", "internal/kubeapi/judge.go", []string{
		"case h.hasStaleCache:",
		"case false:"}},
	{"a restore ends no term", leaderReplaced, "internal/kubelease/holding.go", []string{
		"h.hasGoneBack.Store(true)",
		"h.hasGoneBack.Store(false)"}},
	{"a write that may have arrived is repeated", requestsWait, "internal/kubeapi/transport.go", []string{
		" || kind == Write && !isUnsent(err)",
		""}},
	{"a write is repeated after its term", requestsWait, "internal/kubeapi/transport.go", []string{
		" || !mayRepeat()",
		""}},
	{"a dry run deposes the leader", leaderStays, "internal/kubelock/orlease.go", []string{
		"if s.object == nil { //",
		"if true { //",
		"DryRun(ctx, nil,",
		"DryRun(ctx, s.object,"}},
	{"one write of a follower deposes the leader", leaderStays, "internal/orlease/trial.go", []string{
		"f.Trial.Writes >= 2",
		"f.Trial.Writes >= 1"}},
}
