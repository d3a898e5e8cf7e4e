//go:build envtest

package baddays

import "time"

// way is how a program runs its controller.
type way string

const (
	inRedlockctrl       way = "redlockctrl"
	withResourcelock    way = "resourcelock"
	asRunnable          way = "runnable"
	inShards            way = "shards"
	inShardsOfAManager  way = "manager-shards"
	asCron              way = "cron"
	withOwnInformer     way = "informer"
	inRedlockelect      way = "elect"
	withAWrappedElector way = "elect-wrapped"
)

func (w way) hasShards() bool       { return w == inShards || w == inShardsOfAManager }
func (w way) hasRedlockelect() bool { return w == inRedlockelect || w == withAWrappedElector }

// setup is a program with its settings. Each row compares several.
type setup struct {
	name, title        string
	way                way
	hasRedis, hasLease bool
	hasShortLease      bool // A flag sets shortLease. The faults keep their length.
}

const shortLease = 4 * time.Second

var (
	leaseAlone = setup{name: "lease", title: "a Lease alone", way: inRedlockctrl, hasLease: true}
	redisAlone = setup{name: "redis", title: "Redis alone", way: inRedlockctrl, hasRedis: true}
	bothStores = setup{name: "both", title: "both", way: inRedlockctrl, hasRedis: true, hasLease: true}
	bothShort  = setup{name: "both-4s", title: "both, 4 s", way: inRedlockctrl, hasRedis: true, hasLease: true, hasShortLease: true}

	stores              = []setup{leaseAlone, redisAlone, bothStores}
	storesAndShortLease = []setup{leaseAlone, redisAlone, bothStores, bothShort}

	ways = []setup{
		leaseAlone,
		inRedlockctrl.withBoth("`redlockctrl`"),
		withOwnInformer.withBoth("`redlockctrl`, and an informer outside the manager"),
		inRedlockelect.withBoth("`redlockelect`"),
		withAWrappedElector.withBoth("`redlockelect` with a wrapped clientset"),
		withResourcelock.withRedis("`resourcelock` in a manager"),
		asRunnable.withRedis("`election.Runnable`"),
		inShards.withRedis("`shardctrl`"),
		inShardsOfAManager.withBoth("`shardctrl` in `redlockctrl`"),
		asCron.withRedis("`examples/cron`"),
	}
)

func (w way) withRedis(title string) setup {
	return setup{name: string(w), title: title, way: w, hasRedis: true}
}

func (w way) withBoth(title string) setup {
	return setup{name: string(w), title: title, way: w, hasRedis: true, hasLease: true}
}

// durations are the LeaseDuration, the RenewDeadline and the RetryPeriod of an election.
type durations struct{ Lease, Renew, Retry time.Duration }

var (
	shortDurations     = durations{shortLease, shortLease * 2 / 3, shortLease * 2 / 15}
	longDurations      = durations{60 * time.Second, 40 * time.Second, 15 * time.Second}
	openShiftDurations = durations{137 * time.Second, 107 * time.Second, 26 * time.Second}
)
