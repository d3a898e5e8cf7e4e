package orlease

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The defaults of controller-runtime.
const (
	leaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
	retryPeriod   = 2 * time.Second
)

// grace is how long a leader may live on Redis alone, and so the duration that a marked Lease states.
const grace = 8 * leaseDuration

// plan is everything that a seed fixes.
type plan struct {
	seed         uint64
	pods         []pod // the first one starts first, and so leads first
	nodes        int   // of Redis; more than one are a Redlock
	stores       stores
	isShort      bool // the lease lasts 4s, with the same grace
	checksAPI    bool // CanWork is the check of apiwait, as in redlockctrl
	release      bool // ReleaseOnCancel
	bare         bool // the elector gets the Lock itself, and not what redlockctrl gives to a manager
	volatile     bool
	addressTTL   time.Duration
	emptyLease   bool          // a chart has brought a Lease without a holder
	restartDelay time.Duration // of a process that has exited by itself
	faults       []fault
}

// durations returns the LeaseDuration, the RenewDeadline and the RetryPeriod.
func (p plan) durations() (lease, renew, retry time.Duration) {
	if p.isShort {
		const short = 4 * time.Second
		return short, short * 2 / 3, short * 2 / 15
	}
	return leaseDuration, renewDeadline, retryPeriod
}

// pod runs one process after another, each with a new identity.
type pod struct {
	cluster int  // 0 or 1. Each cluster has its own API server, and they share Redis and the name of the election
	stock   bool // it uses client-go's LeaseLock
	joins   time.Duration

	hasProof  bool // of death
	priority  int
	diesAfter time.Duration // from the start of each term; 0 for never
}

// stores says what the Pods that are not stock elect with. Only some rows have other stores than OrLease.
type stores string

const (
	orLease    stores = ""
	andLease   stores = "AndLease"
	redisAlone stores = "Redis alone"
)

const clusters = 2

// control returns the same plan with stock Pods only.
func (p plan) control() plan {
	p.pods = slices.Clone(p.pods)
	for i := range p.pods {
		p.pods[i].stock = true
	}
	return p
}

// fault is something that goes wrong, once or several times.
type fault struct {
	kind            kind
	target          target
	at, lasts       time.Duration // after a signal or a kill, the Pod stays away for as long as the fault lasts
	repeats         int           // how often it comes back
	pause           time.Duration // before it comes back
	request, answer time.Duration // the delays of a slow link
	median          time.Duration // of a random delay
	share           float64       // of the requests that time out
	spared          int           // how many nodes of a Redlock it leaves alone
	detail          string        // what is damaged or refused
}

type kind string

const (
	apiAway        kind = "the API server refuses requests"
	apiEveryFifth  kind = "every fifth request gets a 500"
	apiSlow        kind = "the API server is slow"
	apiHangs       kind = "requests to the API server hang"
	apiLosesAnswer kind = "answers of the API server are lost"
	apiAnswerHangs kind = "answers of the API server hang"

	apiJitters    kind = "requests take a random time" // It is log-normal with sigma 1.
	apiTimesOut   kind = "some requests get a 500 after 7s"
	writesTimeOut kind = "some writes get a 500 after 7s"
	etcdStalls    kind = "etcd stalls for about 5s, about 2s apart"

	etcdFull     kind = "etcd is full"
	webhookDeny  kind = "a webhook refuses writes"
	webhookHangs kind = "a webhook delays writes by 10.02s"
	tokenRevoked kind = "the token is revoked" // A process that starts later has a new one.
	etcdRestored kind = "etcd is restored"     // The snapshot is from the start of the fault, and the restore is at its end.

	nothing     kind = "nothing" // it only makes the run longer
	label       kind = "somebody labels the Lease"
	deleteLease kind = "somebody deletes the Lease"
	sigterm     kind = "SIGTERM"
	kill        kind = "kill"

	redisAway     kind = "Redis is away"
	redisSilent   kind = "Redis is silent"
	redisSlow     kind = "Redis is slow"
	redisFlush    kind = "Redis is flushed"
	redisRestart  kind = "Redis restarts empty"
	redisFailover kind = "Redis fails over to a replica that lags"
	twoPrimaries  kind = "Redis has two primaries" // the target stays with the former one, until the fault is over

	redisDamaged kind = "a key is damaged" // Nobody repairs it.
	redisRefuses kind = "Redis refuses a command"
)

var (
	apiKinds      = []kind{apiAway, apiEveryFifth, apiSlow, apiHangs, apiLosesAnswer, apiAnswerHangs}
	partialKinds  = []kind{etcdFull, webhookDeny, webhookHangs, tokenRevoked}
	overloadKinds = []kind{apiJitters, apiTimesOut, writesTimeOut, etcdStalls}
	redisKinds    = []kind{redisAway, redisSilent, redisSlow, redisFlush, redisRestart, redisFailover, twoPrimaries}
)

func (k kind) isOfAPI() bool {
	return slices.Contains(slices.Concat(apiKinds, partialKinds, overloadKinds), k) || k == etcdRestored
}
func (k kind) isOfRedis() bool { return slices.Contains(redisKinds, k) || k.isHarm() }
func (k kind) isHarm() bool    { return k == redisDamaged || k == redisRefuses }
func (k kind) endsPod() bool   { return k == sigterm || k == kill }

// replacesServer reports whether Redis has another ID afterwards.
func (k kind) replacesServer() bool {
	return k == redisRestart || k == redisFailover || k == twoPrimaries
}

// target says which Pods a fault hits. It names roles in cluster 0, because the control may elect another Pod. For the same reason
// a fault that needs a leader waits until there is one.
type target string

const (
	everyPod    target = "every Pod" // of cluster 0; of both for a fault of Redis
	leader      target = "the leader"
	followers   target = "the followers"
	oneFollower target = "one follower"
)

func (f fault) String() string {
	s := fmt.Sprintf("at %v for %v, %s: %s", f.at, f.lasts, f.target, f.kind)
	if f.detail != "" {
		s += ", " + f.detail
	}
	if f.request+f.answer > 0 {
		s += fmt.Sprintf(", %v there and %v back", f.request, f.answer)
	}
	if f.median > 0 {
		s += fmt.Sprintf(", median %v", f.median)
	}
	if f.share > 0 {
		s += fmt.Sprintf(", %.0f%% of them", 100*f.share)
	}
	if f.repeats > 0 {
		s += fmt.Sprintf(", %d more times after %v", f.repeats, f.pause)
	}
	if f.spared > 0 {
		s += fmt.Sprintf(", but for %d nodes", f.spared)
	}
	return s
}

func (p plan) String() string {
	var s strings.Builder
	fmt.Fprintf(&s, "seed %d: %d nodes, bare %t, ReleaseOnCancel %t, Volatile %t, AddressTTL %v, empty Lease %t, restarts after %v\n",
		p.seed, p.nodes, p.bare, p.release, p.volatile, p.addressTTL, p.emptyLease, p.restartDelay)
	fmt.Fprintf(&s, "  stores %q, short lease %t, CanWork %t\n", p.stores, p.isShort, p.checksAPI)
	for i, pod := range p.pods {
		fmt.Fprintf(&s, "  Pod %d: cluster %d, stock %t, proof %t, joins at %v\n", i, pod.cluster, pod.stock, pod.hasProof, pod.joins)
	}
	for _, f := range p.faults {
		fmt.Fprintf(&s, "  %v\n", f)
	}
	return s.String()
}
