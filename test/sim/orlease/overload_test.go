//go:build long || !race

package orlease

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// operator is a way to deploy. Each has the check of the API server, unless it is only a Lease.
type operator struct {
	replicas int
	stores   stores
	isShort  bool
}

var (
	alone       = operator{replicas: 1}
	pair        = operator{replicas: 2}
	trio        = operator{replicas: 3}
	shortPair   = operator{replicas: 2, isShort: true}
	trioOnRedis = operator{replicas: 3, stores: redisAlone}

	operators = []operator{alone, pair, trio, shortPair, trioOnRedis}
)

func (o operator) String() string {
	lease, _, _ := o.meets().durations()
	if o.stores == orLease {
		return fmt.Sprintf("%d with OrLease and %v", o.replicas, lease)
	}
	return fmt.Sprintf("%d with %s and %v", o.replicas, o.stores, lease)
}

func (o operator) meets(faults ...fault) plan {
	p := day(append([]fault(nil), faults...)...)
	p.pods = []pod{{}, {joins: second}, {joins: 1700 * time.Millisecond}}[:o.replicas]
	p.stores, p.isShort, p.checksAPI = o.stores, o.isShort, true
	return p
}

func (f fault) forAll(lasts time.Duration) fault {
	f.target, f.lasts = everyPod, lasts
	return f
}

// exits counts the terms that have ended before the run did.
func (h *history) exits() (count int) {
	for _, l := range h.terms {
		if l.works.to < h.end {
			count++
		}
	}
	return count
}

func (h *history) requests() (count int) {
	for _, l := range h.lives {
		count += l.requests
	}
	return count
}

// Each overload outlasts the grace. With more than a few seeds it lasts an hour, and -v prints the
// table of docs/design/api-server.md.
func TestOverloadThatAllShareEndsNoTerm(t *testing.T) {
	lasts := grace + 30*second
	if *seeds > fewSeeds {
		lasts = time.Hour
	}
	for name, row := range map[string]struct {
		fault fault
		exits map[operator]int // at most
	}{
		"median 1s":             {fault: fault{kind: apiJitters, median: second}},
		"median 4s":             {fault: fault{kind: apiJitters, median: 4 * second}},
		"30% time out":          {fault: fault{kind: apiTimesOut, share: 0.3}},
		"each request takes 6s": {fault: slowAPI(everyPod, 6*second, 0)},
		"etcd stalls":           {fault: fault{kind: etcdStalls}},
		// A follower only reads, so it learns of this fault from its own trials, which may succeed.
		"half of the writes time out": {
			fault{kind: writesTimeOut, share: 0.5}, map[operator]int{pair: 4, trio: 8, shortPair: 8}},
	} {
		t.Run(name, func(t *testing.T) {
			overload := row.fault.forAll(lasts)
			t.Logf("a Lease: %d exits", simulate(t, pair.meets(overload).control(), 1, false).exits())
			for _, o := range operators {
				h := simulate(t, o.meets(overload), 1, false)
				t.Logf("%v: %d exits, %d requests", o, h.exits(), h.requests())
				if found := h.judgeTerms(); len(found) > 0 || h.exits() > row.exits[o] {
					t.Errorf("%v: want at most %d exits; %v\n%v", o, row.exits[o], found, h)
				}
			}
		})
	}
}

func TestOneSlowReadDoesNotDelayTheTakeoverFromALeaderThatIsCutOffLater(t *testing.T) {
	const cutAt = 30 * second
	for _, o := range []operator{pair, trio} {
		p := o.meets(slowAPI(followers, 2100*time.Millisecond, retryPeriod),
			fault{kind: apiAway, target: leader, at: cutAt, lasts: time.Minute})
		forEachPhase(t, p, func(h *history) string {
			if len(h.terms) < 2 {
				return "nobody has taken over"
			}
			took := h.terms[1].works.from - h.strikes[1].from
			t.Logf("%v: the next leader begins after %v", o, took)
			return unless(took < 25*second, "the next leader is late")
		})
	}
}

func TestShortLeaseResendsInTimeAfterASlowAnswer(t *testing.T) {
	p := shortPair.meets(slowAPI(everyPod, 3*second, 10*second),
		fault{kind: apiHangs, target: everyPod, at: 10 * second, lasts: 3 * second},
		fault{kind: redisAway, target: everyPod, at: 13 * second, lasts: 20 * second})
	p.checksAPI = false
	forEachPhase(t, p, func(h *history) string { return unless(h.leadersStay(), "the leader has exited") })
}

func (d dice) overload(lasts time.Duration) fault {
	return pick(d,
		fault{kind: apiJitters, median: d.between(second/2, 4*second)},
		fault{kind: apiTimesOut, share: 0.3 * d.Float64()},
		fault{kind: etcdStalls},
		slowAPI(everyPod, d.between(second, 8*second), 0),
	).forAll(lasts)
}

// overloadedPlans returns how many plans to run. Each costs as much as several ordinary ones.
func overloadedPlans() uint64 { return max(*seeds/5, fewSeeds) }

// In the first seconds of an overload, a follower may have had nothing but luck. So a rare exit passes.
func TestRandomOverloadsEndAlmostNoTerm(t *testing.T) {
	var exits []string
	for n := range overloadedPlans() {
		d := dice{rand.New(rand.NewPCG(*first+n, 1))}
		early, late := d.overload(d.between(10*second, 2*grace)), d.overload(d.between(10*second, time.Minute))
		late.at = early.lasts + d.between(0, 30*second)
		h := simulate(t, operators[d.IntN(len(operators))].meets(early, late), *first+n, false)
		if found := h.judgeTerms(); len(found) > 0 {
			t.Fatalf("%s\n%v", strings.Join(found, "\n"), h)
		}
		if h.exits() > 0 {
			exits = append(exits, h.String())
		}
	}
	t.Logf("%d of %d plans have an exit", len(exits), overloadedPlans())
	if len(exits) > int(overloadedPlans()/20) {
		t.Errorf("want at most 5%%:\n%s", strings.Join(exits, "\n"))
	}
}

func TestRandomFaultsDuringAnOverloadGiveOneLeader(t *testing.T) {
	for n := *first; n < *first+overloadedPlans(); n++ {
		d, p := dice{rand.New(rand.NewPCG(n, 2))}, newPlan(n)
		overload := d.overload(d.between(10*second, grace+30*second))
		if d.oneIn(4) {
			overload = fault{kind: writesTimeOut, share: d.Float64()}.forAll(overload.lasts)
		}
		p.faults = append(p.faults, overload)
		h := simulate(t, p, n, false)
		if found := append(h.judgeExclusion(0), h.judgeEpochs(0)...); len(found) > 0 {
			t.Fatalf("%s\n%v", strings.Join(found, "\n"), h)
		}
	}
}
