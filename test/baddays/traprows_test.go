//go:build envtest

package baddays

import (
	"fmt"
	"time"
)

// trapRows have events that mislead a program which waits for the API server. Each limit binds Redis alone too.
var trapRows = []row{
	// Many informers need the CPU to start, so they come first.
	{
		name: "trap-informers", title: "the server of 120 informers loses etcd, and another would work: until all see a new object",
		stage: traps, incident: peerLosesEtcd, prepare: manyNamespaces, variant: variant{MoreInformers: 119},
		measure: recoveryOfAllInformers, limit: &limit{newObject: 15 * time.Second, hasNoExit: true},
	},

	// A blip must not cost more if the election has longer durations.
	upgradeRow, upgradeRow.with(openShiftDurations),
	webhookBlipRow, webhookBlipRow.with(longDurations), webhookBlipRow.with(openShiftDurations),
	serverBlipRow, serverBlipRow.with(openShiftDurations),

	// A probe or the Lease fails, and the program's requests or watches still work.
	eventsEtcdRow, eventsEtcdRow.with(openShiftDurations),
	{
		name: "trap-slow-etcd", title: "etcd takes 2.1 s for 40 s, so `/livez` fails",
		stage: traps, incident: etcdIsSlow, hasPeriodicObject: true, variant: variant{ReportsRequests: true},
		// Two writes in a row can still be slow.
		measure: recoveryFromASlowEtcd, limit: &limit{newObject: 5 * time.Second, hasNoExit: true},
	},
	{
		name: "trap-429", title: "priority and fairness answers 429 for 45 s: the longest lag of the follower's cache",
		stage: traps, variant: variant{ReportsCache: true},
		measure: lagWhileThrottled, limit: &limit{hasNoExit: true},
	},

	// Somebody must not wait for the end of the outage.
	{
		name: "trap-read", title: "a load balancer resets connections for 45 s: the time of one read in Reconcile",
		stage: traps, hasPeriodicObject: true, variant: variant{ReadsUncached: true},
		measure: timeOfARead, limit: &limit{took: 15 * time.Second, hasNoExit: true},
	},
	{
		name: "trap-metrics", title: "a metrics collector lists with `limit=500` in an outage: the time of `/metrics`",
		stage: traps, variant: variant{HasCollector: true},
		measure: timeOfAScrape, limit: &limit{hasNoExit: true},
	},
	{
		name: "trap-new-ca", title: "from now on the server has a new CA, which is on disk", stage: traps, incident: peerHasANewCA,
		measure: recoveryFromIncident, limit: &limit{newObject: 28 * time.Second},
	},
	{
		name: "trap-frozen", title: "SIGTERM while the server is frozen: until the leader has exited", stage: traps, incident: peerIsFrozen,
		measure: timeOfAnExit, limit: &limit{took: 5 * time.Second},
	},
}

var (
	upgradeRow = row{
		name: "trap-upgrade", title: "a graceful rolling upgrade of two API servers: the longest wait of an object",
		stage: traps, incident: rollingUpgrade, hasPeriodicObject: true,
		measure: longestWaitInIncident, limit: &limit{took: 4 * time.Second, hasNoExit: true},
	}
	webhookBlipRow = row{
		name: "trap-webhook", title: "a webhook refuses writes for 1 s",
		stage: traps, hasPeriodicObject: true,
		measure: recoveryAfter(blip(time.Second, webhookRefuses)),
		limit:   &limit{newObject: time.Second, failingObject: time.Second, hasNoExit: true},
	}
	serverBlipRow = row{
		name: "trap-blip", title: "the API server is unavailable for 2 s",
		stage: traps, hasPeriodicObject: true,
		measure: recoveryAfter(blip(2*time.Second, apiIsAway)), limit: afterABlip,
	}
	eventsEtcdRow = row{
		name: "trap-events", title: "only the etcd for events is unavailable; then the server, for 2 s",
		stage: traps, incident: eventsEtcdIsAway, hasPeriodicObject: true,
		measure: recoveryFromIncident, limit: afterABlip,
	}

	afterABlip = &limit{newObject: 3 * time.Second, failingObject: 3 * time.Second, hasNoExit: true}
)

// with returns the same row for an election with other durations.
func (r row) with(d durations) row {
	r.name = fmt.Sprintf("%s-%.0f", r.name, d.Lease.Seconds())
	r.title = fmt.Sprintf("at %.0f/%.0f/%.0f, %s", d.Lease.Seconds(), d.Renew.Seconds(), d.Retry.Seconds(), r.title)
	r.variant.Durations = d
	return r
}
