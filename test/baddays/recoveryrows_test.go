//go:build envtest

package baddays

import "time"

// worksAtOnce is the limit for a leader that outlives an outage.
var worksAtOnce = &limit{newObject: 2 * time.Second, failingObject: 7 * time.Second, hasNoExit: true}

// recoveryRows give the time until an object is reconciled.
var recoveryRows = []row{
	// The control plane itself fails. Times count from its return.
	{
		name: "restart-20", title: "kube-apiserver is killed for 20 s, median of 5", stage: incidents, incident: killedFor20s,
		measure: recoveryFromIncident, isMedian: true, hasPeriodicObject: true, limit: worksAtOnce,
	},
	{
		name: "restart-45", title: "kube-apiserver is killed for 45 s, median of 5", stage: incidents, incident: killedFor45s,
		measure: recoveryFromIncident, isMedian: true, hasPeriodicObject: true, limit: worksAtOnce,
	},
	{
		name: "restart-90", title: "kube-apiserver is killed for 90 s, median of 5", stage: incidents, incident: killedFor90s,
		measure: recoveryFromIncident, isMedian: true, hasPeriodicObject: true, limit: worksAtOnce,
	},
	{
		name: "restart-warm", title: "kube-apiserver is killed for 45 s; then the leader gets SIGTERM, and the follower is warm",
		stage: incidents, incident: killedFor45s, variant: variant{IsWarm: true},
		measure: recoveryOfTheFollower, limit: &limit{newObject: 5 * time.Second, hasNoExit: true},
	},
	{
		name: "restart-informers", title: "kube-apiserver is killed for 45 s; one replica with 50 informers", prepare: oneReplica,
		stage: incidents, incident: killedFor45s, variant: variant{MoreInformers: 49, ReportsRequests: true},
		measure: recoveryWithRequests, limit: &limit{newObject: 2 * time.Second, hasNoExit: true, requests: 12 * 50},
	},
	{
		name: "etcd-full-one", title: "etcd is full for 45 s; one replica", prepare: oneReplica, stage: incidents, incident: etcdIsFull,
		measure: recoveryFromIncident, hasPeriodicObject: true, limit: worksAtOnce,
	},
	{
		name: "etcd-full", title: "etcd is full for 45 s", stage: incidents, incident: etcdIsFull,
		measure: recoveryFromIncident, hasPeriodicObject: true, limit: worksAtOnce,
	},
	{
		name: "etcd-restored", title: "etcd is restored from a snapshot of this term", stage: incidents, incident: etcdRestored,
		measure: recoveryFromIncident, hasPeriodicObject: true, limit: &limit{newObject: 20 * time.Second, mustExit: true},
	},

	// A load balancer or a webhook fails. Times count from the end of the fault.
	{
		name: "balancer-resets", title: "a load balancer resets connections for 60 s",
		measure: recoveryAfter(during(time.Minute, apiIsAway)), hasPeriodicObject: true, limit: worksAtOnce,
	},
	{
		name: "balancer-503", title: "a load balancer answers 503 for 60 s",
		measure: recoveryAfter(during(time.Minute, balancerHasNoServer)), hasPeriodicObject: true, limit: worksAtOnce,
	},
	{
		name: "balancer-flaps", title: "resets and 503s come and go: four times 15 s, 3 s apart",
		measure: recoveryAfter(outageComesAndGoes), hasPeriodicObject: true, limit: worksAtOnce,
	},
	{
		name: "balancer-and-redis", title: "503s for 60 s, and Redis restarts empty as they end",
		measure: recoveryAfter(redisRestartsAfter503s(0)), hasPeriodicObject: true,
		// The leader exits if it loses Redis before it has renewed the Lease again, because it then holds neither store.
		limit: &limit{newObject: 2 * time.Second, failingObject: 7 * time.Second},
	},
	{
		name: "balancer-then-redis", title: "503s for 60 s, and Redis restarts empty 5 s later",
		measure: recoveryAfter(redisRestartsAfter503s(5 * time.Second)), hasPeriodicObject: true, limit: worksAtOnce,
	},
	{
		name: "webhook-hangs", title: "a webhook with `failurePolicy: Ignore` hangs for 60 s, so writes take 10.02 s",
		measure: recoveryFromAHangingWebhook, hasPeriodicObject: true,
		limit: &limit{newObject: 2*webhookTimeout + 2*time.Second, hasNoExit: true}, // Two writes in a row can still meet the webhook.
	},
	{
		name: "webhook-refuses", title: "a webhook refuses all writes for 40 s", hasPeriodicObject: true,
		measure: recoveryAfter(during(40*time.Second, webhookRefuses)), limit: &limit{newObject: 2 * time.Second, hasNoExit: true},
	},

	// The fault stays. Times count from its start.
	{
		name: "token-revoked-one", title: "from now on the token gets 401, and the kubeconfig has a new one; one replica", prepare: oneReplica,
		measure: recoveryDespite(tokenIsRevoked), limit: &limit{newObject: 33 * time.Second},
	},
	{
		name: "token-revoked", title: "from now on the token gets 401, and the kubeconfig has a new one",
		measure: recoveryDespite(tokenIsRevoked), limit: &limit{newObject: 33 * time.Second},
	},
	{
		name: "connections-500", title: "from now on open connections get 500, and new ones would work; one replica", prepare: oneReplica,
		measure: recoveryDespite(openConnectionsFail), limit: &limit{newObject: 3 * time.Second, fixed: reconnectTime, hasNoExit: true},
	},
	{
		name: "crash-slow-cache", title: "the leader crashes in a Pod; its new process needs 12 s for a cache; the follower is warm",
		stage: timed, isInPod: true, variant: variant{IsWarm: true, CachesSecrets: true},
		measure: recoveryDespite(leaderCrashesWithASlowCache), limit: &limit{newObject: 2 * time.Second, hasNoExit: true},
	},

	// The cache is large. Times count from the signal.
	{
		name: "large-cold", title: "SIGTERM with 20 000 objects of 1 KiB", stage: large,
		variant: variant{HasManyObjects: true}, measure: recoveryFromSIGTERM,
	},
	{
		name: "large-warm", title: "SIGTERM with 20 000 objects of 1 KiB, and the follower is warm", stage: large,
		variant: variant{HasManyObjects: true, IsWarm: true}, measure: recoveryFromSIGTERM,
	},
}
