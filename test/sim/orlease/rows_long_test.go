//go:build long || !race

package orlease

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestBadDaysCostWhatTheyCostALease(t *testing.T) {
	redisIsAway := fault{kind: redisAway, target: everyPod, lasts: time.Minute}
	for name, p := range map[string]plan{
		"Redis is away, and the leader gets SIGTERM": day(redisIsAway, endLeader(sigterm, 5*second)),
		"Redis is away, and 5s later the only replica is killed": day(redisIsAway, endLeader(kill, 5*second)).
			with(func(p *plan) { p.pods = p.pods[:1] }),
		"a drain evicts the leader and Redis":       day(fault{kind: redisRestart, target: everyPod, lasts: 5 * second}, endLeader(sigterm, 0)),
		"Redis is installed 30s after the operator": day(fault{kind: redisAway, target: everyPod, at: -onset, lasts: 30 * second}),
		"a chart brings an empty Lease":             day().with(func(p *plan) { p.emptyLease = true }),
		"the operator is installed again": day(
			fault{kind: sigterm, target: everyPod, lasts: 2 * second}, fault{kind: deleteLease, target: everyPod, at: second}),
		"the leader is killed":                     day(endLeader(kill, 0)),
		"the leader is killed, with an AddressTTL": day(endLeader(kill, time.Minute)).with(func(p *plan) { p.addressTTL = 30 * second }),
		"the leader is killed, and every fifth request gets a 500": day(
			fault{kind: apiEveryFifth, target: everyPod, lasts: time.Minute}, endLeader(kill, 5*second)),
		"the leader alone loses the API server":   day(fault{kind: apiAway, target: leader, lasts: 40 * second}),
		"SIGTERM while the API server takes 2.2s": day(slowAPI(everyPod, 2200*time.Millisecond, time.Minute), endLeader(sigterm, 10*second)),
	} {
		t.Run(name, func(t *testing.T) {
			lease := newControl(t, p).medianIdle()
			forEachPhase(t, p, func(h *history) string {
				t.Logf("no leader for %.1fs, and with a Lease for %.1fs", h.idle().Seconds(), lease.Seconds())
				return unless(h.idle() <= lease+margin, "that exceeds the margin")
			})
		})
	}
}

// The leader shares its zone with the last node of Redis. The README has these figures.
func TestLossOfAZoneCostsALeaseDurationWithRedlockAndTheGraceWithOneRedis(t *testing.T) {
	const lasts = grace + 30*second
	zoneIsLost := func(nodes int, how kind) plan {
		node := fault{kind: how, target: everyPod, lasts: lasts, spared: nodes - 1}
		return day(node, fault{kind: kill, target: leader, lasts: lasts}).with(func(p *plan) { p.nodes = nodes })
	}
	for name, row := range map[string]struct {
		plan        plan
		least, most time.Duration
	}{
		"three zones, and the lost node is silent":  {zoneIsLost(3, redisSilent), leaseDuration - retryPeriod, leaseDuration + second},
		"three zones, and the lost node is refused": {zoneIsLost(3, redisAway), leaseDuration - retryPeriod, leaseDuration + second},
		"control: the only Redis is in that zone":   {zoneIsLost(1, redisSilent), grace - retryPeriod, grace + 2*slowestPoll},
	} {
		t.Run(name, func(t *testing.T) {
			lease := newControl(t, row.plan).medianIdle()
			forEachPhase(t, row.plan, func(h *history) string {
				gap := h.longestGap(0, h.strikes[0].span)
				t.Logf("no leader for %.1fs, and with a Lease for %.1fs", gap.Seconds(), lease.Seconds())
				return unless(gap >= row.least && gap <= row.most, fmt.Sprintf("want from %v to %v", row.least, row.most))
			})
		})
	}
}

// medianIdle returns the time without a leader on a usual day of the control.
func (c control) medianIdle() time.Duration {
	idle := make([]time.Duration, 15)
	for run := range idle {
		idle[run] = c(run).idle()
	}
	slices.Sort(idle)
	return idle[len(idle)/2]
}
