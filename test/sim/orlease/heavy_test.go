//go:build (long || !race) && !gate

package orlease

import (
	"testing"
	"time"
)

// These times count from when the leader alone is cut off, until the next leader works.
func TestPatienceWithALeaderThatIsCutOffIsBounded(t *testing.T) {
	const lasts = grace + time.Minute
	for name, row := range map[string]struct {
		before         fault
		cutOffAt       time.Duration
		usual, ifShort time.Duration
	}{
		"the server is healthy": {
			before: fault{kind: nothing}.forAll(0), usual: 18 * second, ifShort: 6 * second},
		"an outage for all ends": {
			before: fault{kind: apiAway}.forAll(30 * second), cutOffAt: 29 * second, usual: 47 * second, ifShort: 34 * second},
		"an outage for all ended 90s ago": {
			before: fault{kind: apiAway}.forAll(10 * second), cutOffAt: 100 * second, usual: 18 * second, ifShort: 6 * second},
		"the followers' requests take 1.5s": {
			before: slowAPI(followers, 1500*time.Millisecond, lasts), cutOffAt: 10 * second, usual: 30 * second, ifShort: time.Minute},
		"the followers' requests take 3s": {
			before: slowAPI(followers, 3*second, lasts), cutOffAt: 10 * second, usual: time.Minute, ifShort: time.Minute},
		"etcd stalls": {
			before: fault{kind: etcdStalls}.forAll(lasts), cutOffAt: 30 * second, usual: grace, ifShort: grace},
		"requests take a random time": {
			before: fault{kind: apiJitters, median: 2 * second}.forAll(lasts), cutOffAt: 30 * second, usual: grace, ifShort: grace},
	} {
		t.Run(name, func(t *testing.T) {
			cutOff := fault{kind: apiHangs, target: leader, at: row.cutOffAt, lasts: grace}
			for o, limit := range map[operator]time.Duration{pair: row.usual, shortPair: row.ifShort, trioOnRedis: row.usual} {
				h := simulate(t, o.meets(row.before, cutOff), 1, false)
				if found := h.judgeTerms(); len(found) > 0 || len(h.terms) < 2 {
					t.Fatalf("%v: want a second term; %v\n%v", o, found, h)
				}
				took := h.terms[1].works.from - onset - row.cutOffAt
				t.Logf("%v: %.0fs", o, took.Seconds())
				if took > limit {
					t.Errorf("%v: want at most %v\n%v", o, limit, h)
				}
			}
		})
	}
}

// A new leader needs two writes within its LeaseDuration before Redis can keep it. docs/operators.md
// has these figures, from -seeds 100.
func TestStartsDuringAnOverloadCostFewExitsWithTheDefaultLease(t *testing.T) {
	overload := fault{kind: apiJitters, median: 4 * second, at: -onset}.forAll(3 * time.Minute)
	var lease, usual, short int
	for n := range min(overloadedPlans(), 20) {
		lease += simulate(t, pair.meets(overload).control(), n, false).exits()
		usual += simulate(t, pair.meets(overload), n, false).exits()
		short += simulate(t, shortPair.meets(overload), n, false).exits()
	}
	t.Logf("exits: %d with a Lease, %d with OrLease, %d with OrLease and 4s", lease, usual, short)
	if usual > lease/3 {
		t.Error("want at most a third of the exits of a Lease")
	}
}
