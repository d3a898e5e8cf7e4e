package main

// leftoverMutants let a fault of Redis leave connections or a lease behind.
var leftoverMutants = []mutant{
	{"a refused login keeps its socket", "connect.TestRefusedLoginsAreFewAndLeaveNoSocket", "connect/socket.go", []string{
		"		_ = s.Close()\n",
		""}},
	{"a login that times out keeps its socket", "connect.TestLoginsThatTimeOutLeaveNoSocket", "connect/socket.go", []string{
		"case isLoginStep(pending):",
		"case isLoginStep(pending) && false:"}},
	{"refused logins are not throttled", "connect.TestRefusedLoginsAreFewAndLeaveNoSocket", "connect/throttle.go", []string{
		"		return r.last\n",
		""}},
	{"the release of a term does not wait for a stall", "resourcelock.TestShutdownWaitsOnlyForAShortStallOfRedis", "redlock/release.go", []string{
		"stallTimeout = 2500",
		"stallTimeout = 500"}},
}
