package orlease

import (
	"math/rand/v2"
	"time"
)

// dice draws the parts of a plan.
type dice struct{ *rand.Rand }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

func (d dice) between(low, high time.Duration) time.Duration {
	return (low + time.Duration(d.Int64N(int64(high-low)))).Truncate(time.Millisecond)
}

func pick[T kind | target | fault](d dice, choices ...T) T { return choices[d.IntN(len(choices))] }

// newPlan returns a plan with up to six faults. They begin close to each other, because the rule is hardest where they meet.
func newPlan(seed uint64) plan {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	p := plan{
		seed: seed, pods: d.pods(), nodes: 1, release: !d.oneIn(3), volatile: !d.oneIn(3), emptyLease: d.oneIn(8),
		restartDelay: d.between(time.Second, 10*time.Second),
	}
	if d.oneIn(8) {
		p.nodes = 3
	}
	at := d.between(0, 35*time.Second)
	for range 1 + d.IntN(4) {
		f := d.fault()
		if f.at = at; f.kind.isOfRedis() {
			f.spared = d.IntN(p.nodes)
		}
		p.faults = append(p.faults, f)
		if d.oneIn(3) {
			at += d.between(0, time.Second)
		} else {
			at += d.between(0, 20*time.Second)
		}
	}
	p.bare = d.oneIn(2)
	for i := range p.pods {
		p.pods[i].hasProof = d.oneIn(2)
	}
	if d.oneIn(4) {
		f := d.linkFault(pick(d, partialKinds...), 0)
		f.at = d.between(0, at+time.Second)
		p.faults = append(p.faults, f)
	}
	if d.oneIn(3) {
		f := pick(d, everyHarm()...)
		f.at, f.spared = d.between(0, at+time.Second), d.IntN(p.nodes)
		p.faults = append(p.faults, f)
	}
	return p
}

func (d dice) pods() []pod {
	pods := []pod{{}}
	joins := func() time.Duration { return d.between(100*time.Millisecond, 5*time.Second) }
	if d.oneIn(12) {
		return pods
	}
	for range 1 + d.IntN(2) {
		pods = append(pods, pod{joins: joins()})
	}
	if d.oneIn(5) {
		pods[d.IntN(len(pods))].stock = true
	}
	if d.oneIn(6) { // either cluster may get Redis first
		pods[0].joins = d.between(0, 100*time.Millisecond)
		pods = append(pods, pod{cluster: 1, joins: d.between(0, 100*time.Millisecond)}, pod{cluster: 1, joins: joins()})
	}
	return pods
}

func (d dice) fault() fault {
	switch n := d.IntN(20); {
	case n < 7:
		return d.apiFault()
	case n < 14:
		return d.redisFault()
	case n < 19:
		return fault{
			kind: pick(d, sigterm, kill), target: pick(d, leader, leader, leader, leader, oneFollower, everyPod),
			lasts: d.between(time.Second, 20*time.Second),
		}
	default:
		return fault{kind: label, target: everyPod, repeats: d.IntN(3), pause: d.between(time.Second, 10*time.Second)}
	}
}

func (d dice) apiFault() fault {
	f := d.linkFault(pick(d, apiSlow, pick(d, apiKinds...), pick(d, apiKinds...), pick(d, apiKinds...)), 8*time.Second)
	if f.repeats == 0 && d.oneIn(15) {
		f.lasts += grace
	}
	return f
}

func (d dice) redisFault() fault {
	switch k := pick(d, redisKinds...); k {
	case redisFlush:
		return fault{kind: k, target: everyPod}
	case redisRestart, redisFailover:
		return fault{kind: k, target: everyPod, lasts: d.between(0, 10*time.Second)}
	case twoPrimaries:
		return fault{kind: k, target: pick(d, leader, leader, followers), lasts: d.between(5*time.Second, time.Minute)}
	default:
		return d.linkFault(k, 3*time.Second)
	}
}

// linkFault returns a fault of the links of some Pods. A slow link has a round trip of up to slowest.
func (d dice) linkFault(k kind, slowest time.Duration) fault {
	f := fault{
		kind: k, target: pick(d, everyPod, everyPod, leader, leader, leader, followers, oneFollower),
		lasts: d.between(time.Second, 50*time.Second),
	}
	if d.oneIn(4) {
		f.lasts, f.repeats, f.pause = d.between(time.Second, 14*time.Second), 1+d.IntN(3), d.between(time.Second/2, 6*time.Second)
	}
	if k == apiSlow || k == redisSlow {
		roundTrip := d.between(slowest/10, slowest)
		f.request = d.between(0, roundTrip)
		f.answer = roundTrip - f.request
	}
	return f
}
