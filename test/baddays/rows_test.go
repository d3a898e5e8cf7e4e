//go:build envtest

package baddays

import (
	"fmt"
	"time"
)

const slow, verySlow = 700 * time.Millisecond, 6 * time.Second

// row is a row of a table.
type row struct {
	name, title string
	stage       stage
	prepare     func(*cell) // default: leaderAndFollower
	measure     func(*cell) cost
	answer      func(*cell) string // instead of measure, if the title is a question
	limit       *limit             // without one, only `make bad-days` runs the row

	needsLease  bool // so it has no cell for Redis alone
	hasStandby  bool
	hasCPULimit bool
	addressTTL  time.Duration

	variant           variant
	incident          *incident // It begins when all cells of the stage are prepared.
	isMedian          bool      // Several cells run side by side.
	isInPod           bool      // A restarted process has a proof of death.
	hasPeriodicObject bool      // Its Reconcile fails from early in an outage.
}

func (r row) hasCell(s setup) bool {
	if r.variant.Durations == shortDurations { // The other columns stand for the default durations.
		return s == leaseAlone || s.hasShortLease
	}
	return s.hasLease || !r.needsLease
}

// stage says with which other cells a cell shares the machine.
type stage int

const (
	crowd     stage = iota // these mostly wait, and all run side by side
	busyCrowd              // The cells of the crowd with a short lease renew so often that they run apart.
	incidents              // These follow the crowd, since their servers need the CPU to restart.
	days                   // These compare the ways, and create many objects.
	traps                  // These need several more kube-apiservers.
	timed                  // after the crowd, since milliseconds matter
	alone                  // one cell at a time, since it needs the CPU
	large                  // These start side by side, and are measured one at a time.
	quiet                  // These have little time to spare, so a crowd on the same API server could cost them a term.
)

func (r row) stageOf(s setup) stage {
	if r.stage == crowd && s.hasShortLease {
		return busyCrowd
	}
	return r.stage
}

// costRows give the time without work.
var costRows = []row{
	// The API server is overloaded.
	{
		name: "overload-latency", title: "the API server is overloaded for 10 minutes: random latency, median 4 s",
		measure: costOfOverload(randomLatency(4 * time.Second)), stage: quiet, variant: variant{IsBusy: true},
	},
	{
		name: "overload-timeouts", title: "the API server is overloaded for 10 minutes: 30% of requests time out",
		measure: costOfOverload(randomTimeouts(0.3)), stage: quiet, variant: variant{IsBusy: true},
	},

	// A store is unavailable.
	{name: "redis-away", title: "Redis is unavailable for 10 minutes", measure: costOf(during(10*time.Minute, redisIsAway)), stage: quiet},
	{name: "redis-empty", title: "Redis restarts empty", measure: costOf(redisRestartsEmpty)},
	{name: "redis-failover", title: "Redis fails over in 5 s", measure: costOf(redisFailsOver), hasStandby: true},
	{name: "api-away", title: "the API server is unavailable for 60 s", measure: costOfAMinute(apiIsAway)},
	{
		name: "api-away-long", title: "the API server is unavailable for 150 s, longer than `MaxAPIOutage`",
		measure: costOf(during(150*time.Second, apiIsAway)), limit: &limit{lease: 166 * time.Second},
	},
	{name: "one-then-other", title: "Redis, then the API server: 60 s each, a minute apart", measure: costOf(oneStoreAfterTheOther)},
	{name: "api-stalls", title: "the API server stalls five times for 6 s", measure: costOf(apiStallsFiveTimes)},
	{
		name: "api-stalls-4s", title: "the API server stalls five times for 6 s, and the Lease alone lasts 4 s too",
		variant: variant{Durations: shortDurations}, measure: costOf(apiStallsFiveTimes),
	},

	// The replicas see different things.
	{name: "leader-loses-redis", title: "only the leader loses Redis", measure: costOfAMinute(leaderLosesRedis)},
	{
		name: "leader-loses-api", title: "only the leader loses the API server",
		measure: costOfAMinute(leaderLosesAPI), limit: &limit{noWork: 20*time.Second - noticeTime, fixed: noticeTime},
	},
	{name: "leader-loses-both", title: "only the leader loses both", measure: costOfAMinute(leaderLosesRedis, leaderLosesAPI)},
	{name: "two-primaries", title: "Redis has two primaries", measure: costOfAMinute(redisHasTwoPrimaries), hasStandby: true},
	{
		name: "two-primaries-slow", title: "Redis has two primaries, and the leader's API requests take 6 s", hasStandby: true,
		measure: costOfAMinute(leadersRequestsTake(verySlow), redisHasTwoPrimaries), limit: &limit{lease: 5 * time.Second},
	},
	{
		name: "former-leader", title: "A is cut off with a former primary; B leads and releases; A is back", hasStandby: true,
		measure: costOf(formerLeaderReturns), limit: &limit{price: maxAPIOutage + 5*time.Second}, // and then B hands over
	},

	// The leader is killed.
	{name: "node-lost", title: "the leader's node is lost", measure: costOf(leadersNodeIsLost)},
	{name: "killed", title: "the leader is killed", measure: costOf(during(0, leaderIsKilled))},
	{
		name: "killed-address-ttl", title: "the leader is killed, with `address-ttl=30s`", addressTTL: 30 * time.Second,
		measure: costOf(during(0, leaderIsKilled)), limit: &limit{lease: 16 * time.Second},
	},
	{
		name: "killed-errors", title: "the leader is killed, and every fifth request for the Lease gets a 500", needsLease: true,
		measure: costOfAMinute(everyFifthLeaseRequestFails, leaderIsKilled), limit: &limit{lease: 20 * time.Second},
	},
	{
		name: "killed-redis-away", title: "the leader is killed as Redis goes down for 60 s",
		measure: costOfAMinute(redisIsAway, leaderIsKilled), limit: &limit{price: time.Minute},
	},
	{
		name: "killed-redis-empty", title: "the leader is killed as Redis restarts empty",
		measure: costOf(leaderAndRedisAreKilled), limit: &limit{price: maxAPIOutage},
	},
	{
		name: "killed-later", title: "Redis is unavailable for 60 s, and after 5 s the only replica is killed", prepare: oneReplica,
		measure: costOfAKillWithoutRedis, limit: &limit{lease: 18 * time.Second},
	},
	{name: "killed-api-away", title: "the leader is killed as the API server goes down for 60 s", measure: costOfAMinute(apiIsAway, leaderIsKilled)},

	// Something is slow.
	{name: "redis-slow", title: "Redis answers after 700 ms", measure: costOfAMinute(redisIsSlow(slow))},
	{name: "redis-very-slow", title: "Redis answers after 6 s", measure: costOfAMinute(redisIsSlow(verySlow))},
	{name: "api-slow", title: "the API server answers after 700 ms", measure: costOfAMinute(apiIsSlow(slow))},
	{name: "api-very-slow", title: "the API server answers after 6 s", measure: costOfAMinute(apiIsSlow(verySlow))},
	{
		name: "api-slow-label", title: "the API server takes 3 s, and somebody labels the Lease", needsLease: true,
		measure: costOf(leaseIsLabelled), stage: quiet, limit: &limit{hasNoExit: true},
	},
	{
		name: "api-hangs", title: "one API server hangs on open connections; new ones would work",
		measure: costOf(objectMeetsHangingConnections),
		limit:   &limit{noWork: margin, fixed: reconnectTime, hasNoExit: true, bindsRedisAlone: true},
	},
	{
		name: "leader-slow", title: "only the leader's API requests take 2.2 s, for 25 s",
		measure: costOf(during(25*time.Second, leadersRequestsTake(2200*time.Millisecond))), limit: &limit{hasNoExit: true},
	},
	{
		name: "rate-limiter", title: "the controller uses up `rest.Config.RateLimiter` for 90 s", variant: variant{HasRateLimiter: true},
		measure: costOfTheRateLimiter, limit: &limit{hasNoExit: true},
	},
	{name: "cpu-limit", title: "a busy leader has a CPU limit", measure: costOfTheCPULimit, stage: alone, hasCPULimit: true},

	// The operator is installed or updated.
	{
		name: "install-before-redis", title: "Redis is installed 30 s after the operator", prepare: noReplica,
		measure: costOfALateRedis, limit: &limit{},
	},
	{
		name: "install-empty-lease", title: "a chart brings an empty Lease", prepare: noReplica, needsLease: true,
		measure: costOfAnEmptyLease, limit: &limit{lease: 2 * time.Second},
	},
	{
		name: "install-again", title: "a reinstallation deletes the Lease, and Redis keeps its data",
		measure: costOfAReinstallation, limit: &limit{lease: 2 * time.Second},
	},
	{
		name: "second-cluster", title: "a second cluster uses the same Redis and name", needsLease: true,
		measure: costOfASecondCluster, limit: &limit{},
	},
	{
		name: "rollout", title: "a direct rolling update from a Lease, and the new leader's API requests take 6 s",
		prepare: halfARollout, needsLease: true,
		measure: costOf(rolloutMeetsSlowRequests), limit: &limit{lease: 5 * time.Second},
	},

	// The leader stops in order.
	{name: "sigterm", title: fmt.Sprintf("SIGTERM, median of %d", defaultPace.handovers), measure: medianOf(handOver), stage: timed},
	{
		name: "sigterm-warm", title: fmt.Sprintf("SIGTERM, and the follower is warm, median of %d", defaultPace.handovers),
		measure: medianOf(handOver), stage: timed, variant: variant{IsWarm: true},
	},
	{
		name: "sigterm-young", title: fmt.Sprintf("SIGTERM, and the follower is warm and one second old, median of %d", defaultPace.handovers),
		prepare: oneReplica, stage: timed, variant: variant{IsWarm: true},
		measure: medianOf(handOverToAYoungFollower), limit: &limit{isAtOnce: true},
	},
	{
		name: "sigterm-redis-away", title: "Redis is unavailable for 60 s, and the leader gets SIGTERM",
		measure: costOfAMinute(redisIsAway, leaderGetsSIGTERM), limit: &limit{lease: 5 * time.Second},
	},
	{
		name: "sigterm-drain", title: "a drain evicts the leader and Redis, which is back empty in 5 s",
		measure: costOf(drainEvictsLeaderAndRedis), limit: &limit{lease: 5 * time.Second},
	},
	{
		name: "sigterm-api-slow", title: "SIGTERM while the API server takes 2.2 s",
		measure: costOf(sigtermWithSlowRequests), limit: &limit{lease: 22 * time.Second},
	},

	{name: "kubectl", title: "`kubectl get lease` names the holder", answer: leaseNamesTheHolder},
}
