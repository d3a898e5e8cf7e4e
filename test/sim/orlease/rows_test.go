package orlease

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/election"
)

const second = time.Second

// onset is when the faults of a row begin. By then the first leader holds both stores, even on an empty Redis.
const onset = 25 * second

// day returns the plan of an operator with two replicas, as redlockctrl sets it up. The times of the faults count from the onset.
func day(faults ...fault) plan {
	for i := range faults {
		faults[i].at += onset
	}
	return plan{pods: []pod{{}, {joins: second}}, nodes: 1, release: true, volatile: true, restartDelay: second, faults: faults}
}

func (p plan) with(change func(*plan)) plan {
	change(&p)
	return p
}

func slowAPI(who target, roundTrip, lasts time.Duration) fault {
	return fault{kind: apiSlow, target: who, lasts: lasts, request: roundTrip / 2, answer: roundTrip / 2}
}

func endLeader(how kind, at time.Duration) fault {
	return fault{kind: how, target: leader, at: at, lasts: 2 * second}
}

// forEachPhase runs a plan, judges the terms, and calls check. With more than a few seeds it does so several times, with other jitter
// and at other moments between two renewals.
func forEachPhase(t *testing.T, p plan, check func(h *history) (violation string)) {
	t.Helper()
	phases := 1
	if *seeds > fewSeeds {
		phases = 3
	}
	for phase := range phases {
		shifted := p
		shifted.faults = slices.Clone(p.faults)
		for i, f := range shifted.faults {
			if f.at > 0 {
				shifted.faults[i].at += retryPeriod * time.Duration(phase) / time.Duration(phases)
			}
		}
		h := simulate(t, shifted, uint64(phase), false)
		found := h.judgeTerms()
		if violation := check(h); violation != "" {
			found = append(found, violation)
		}
		if len(found) > 0 {
			t.Fatalf("%s\n%v", strings.Join(found, "\n"), h)
		}
	}
}

// idle returns the time without a leader, in the cluster that has the most.
func (h *history) idle() (most time.Duration) {
	for cluster := range clusters {
		var sum time.Duration
		for _, gap := range h.gaps(cluster) {
			sum += gap.length()
		}
		most = max(most, sum)
	}
	return most
}

func TestLeaderStays(t *testing.T) {
	apiIsAway := fault{kind: apiAway, target: everyPod, lasts: time.Minute}
	for name, row := range map[string]struct {
		plan       plan
		leaseExits bool // the row is a win
	}{
		"the API server is away for a minute":          {day(apiIsAway), true},
		"the API server hangs for a minute":            {day(fault{kind: apiHangs, target: everyPod, lasts: time.Minute}), true},
		"the API server takes 6s":                      {day(slowAPI(everyPod, 6*second, time.Minute)), true},
		"etcd is full":                                 {day(fault{kind: etcdFull, target: everyPod, lasts: 40 * second}), true},
		"a webhook hangs for longer than MaxAPIOutage": {day(fault{kind: webhookHangs, target: everyPod, lasts: grace + 20*second}), true},
		"a webhook refuses writes, and those of the leader for 2s longer": {
			day(fault{kind: webhookDeny, target: followers, lasts: 40 * second}, fault{kind: webhookDeny, target: leader, lasts: 42500 * time.Millisecond}), true},
		"etcd is full, except for moments in which only the follower writes": {
			day(fault{kind: etcdFull, target: leader, lasts: 58 * second},
				fault{kind: etcdFull, target: followers, lasts: 18 * second, repeats: 2, pause: 3 * second}), true},
		"the API server refuses the token for 6s": {day(fault{kind: tokenRevoked, target: everyPod, lasts: 6 * second}), false},
		"only the leader's requests take 2.2s":    {day(slowAPI(leader, 2200*time.Millisecond, 25*second)), false},
		"Redis has a hiccup while the API server is away": {
			day(apiIsAway, fault{kind: redisAway, target: everyPod, at: 25 * second, lasts: 5 * second}), true},
		"the API server takes 3s, and somebody labels the Lease": {
			day(slowAPI(everyPod, 3*second, 40*second), fault{kind: label, target: everyPod, at: 10 * second}), false},
		"Redis is away for a minute":  {day(fault{kind: redisAway, target: everyPod, lasts: time.Minute}), false},
		"only the leader loses Redis": {day(fault{kind: redisAway, target: leader, lasts: time.Minute}), false},
		"Redis has two primaries":     {day(fault{kind: twoPrimaries, target: leader, lasts: time.Minute}), false},
		"Redis restarts empty":        {day(fault{kind: redisRestart, target: everyPod, lasts: 5 * second}), false},
		"Redis fails over":            {day(fault{kind: redisFailover, target: everyPod, lasts: 10 * second}), false},
		"a second cluster uses the same Redis and name": {
			day(fault{kind: nothing, target: everyPod, lasts: time.Minute}).with(hasSecondCluster), false},
	} {
		t.Run(name, func(t *testing.T) {
			if exits := !newControl(t, row.plan)(0).leadersStay(); exits != row.leaseExits {
				t.Errorf("the leader of the control exits: %t, want %t", exits, row.leaseExits)
			}
			forEachPhase(t, row.plan, func(h *history) string {
				return unless(h.leadersStay() && h.idle() <= margin, "a leader has begun late, or has not worked to the end")
			})
		})
	}
}

func hasSecondCluster(p *plan) { p.pods = append(p.pods, pod{cluster: 1, joins: onset}) }

// leadersStay reports whether every term has lasted to the end of the run.
func (h *history) leadersStay() bool {
	return !slices.ContainsFunc(h.terms, func(l *life) bool { return l.works.to < h.end })
}

func TestLeaderThatLivesOnRedisIsTheOnlyOne(t *testing.T) {
	const long = grace + 50*second
	for name, p := range map[string]plan{
		"Redis has two primaries, and the leader's requests take 6s": day(
			fault{kind: twoPrimaries, target: leader, lasts: time.Minute}, slowAPI(leader, 6*second, time.Minute)),
		"a stock Pod follows, and the leader's requests take 6s": day(slowAPI(leader, 6*second, time.Minute)).
			with(func(p *plan) { p.pods[1].stock = true }),
		"the leader is cut off with a former primary, while another leads and releases": day(
			fault{kind: twoPrimaries, target: leader, lasts: long}, fault{kind: apiAway, target: leader, lasts: long - 10*second},
			fault{kind: sigterm, target: leader, at: long - 20*second, lasts: 20 * second}),
	} {
		t.Run(name, func(t *testing.T) {
			forEachPhase(t, p, func(h *history) string { return strings.Join(h.judgeGaps(newControl(t, h.plan)), "\n") })
		})
	}
}

func TestOutageOfTheAPIServerEndsTheTermAfterTheGrace(t *testing.T) {
	forEachPhase(t, day(fault{kind: apiAway, target: everyPod, lasts: grace + 10*second}), func(h *history) string {
		term := h.terms[0]
		survived := term.works.to - h.strikes[0].from
		// The elector gives up a RenewDeadline after the last renewal that has made the term longer, and so a little earlier.
		return unless(survived > grace-renewDeadline && survived <= grace && errors.Is(term.cause, election.ErrLost),
			"the term has not ended with ErrLost shortly before the end of the grace")
	})
}

func TestLeaderThatCannotWorkIsReplaced(t *testing.T) {
	isAlone := func(p *plan) { p.pods = p.pods[:1] }
	for name, row := range map[string]struct {
		plan   plan
		within time.Duration
	}{
		"it alone is refused":       {day(fault{kind: apiAway, target: leader, lasts: 30 * second}), 20 * second},
		"it alone gets no answer":   {day(fault{kind: apiHangs, target: leader, lasts: 30 * second}), 20 * second},
		"it alone may not write":    {day(fault{kind: webhookDeny, target: leader, lasts: 30 * second}), 20 * second},
		"its token is revoked":      {day(fault{kind: tokenRevoked, target: leader, lasts: 40 * second}).with(isAlone), 31 * second},
		"etcd is restored after 5s": {day(fault{kind: etcdRestored, target: everyPod, lasts: 5 * second}), 8 * second},
	} {
		t.Run(name, func(t *testing.T) {
			forEachPhase(t, row.plan, func(h *history) string {
				isReplaced := len(h.terms) == 2 && h.terms[1].works.from-h.strikes[0].from <= row.within
				return unless(isReplaced, "no second term has begun within "+row.within.String())
			})
		})
	}
}

func TestSIGTERMHandsOverWithinATenthOfASecond(t *testing.T) {
	checkHandover(t, day(endLeader(sigterm, 0)), second/10)
	checkHandover(t, day(endLeader(sigterm, 0)).with(hasNewFollower), second/10)
	checkHandover(t, day(endLeader(sigterm, 0)).with(isBare), second/10)
}

// A bare elector sleeps after its first call, and the lock cannot wake it. Config.FastHandover says so.
func TestNewFollowerWithABareElectorTakesOverAtItsNextPoll(t *testing.T) {
	checkHandover(t, day(endLeader(sigterm, 0)).with(hasNewFollower).with(isBare), slowestPoll)
}

func isBare(p *plan) { p.bare = true }

// hasNewFollower makes the follower one second old at the onset.
func hasNewFollower(p *plan) { p.pods[1].joins = onset - second }

func checkHandover(t *testing.T, p plan, limit time.Duration) {
	t.Helper()
	forEachPhase(t, p, func(h *history) string {
		return unless(len(h.terms) == 2 && h.longestGap(0, h.strikes[0].span) <= limit, "the handover takes more than "+limit.String())
	})
}

func unless(holds bool, violation string) string {
	if holds {
		return ""
	}
	return violation
}
