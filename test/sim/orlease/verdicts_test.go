package orlease

import (
	"strings"
	"testing"
	"time"
)

// A judge that finds fault with a Lease would report chance as a fault of ours.
func TestJudgeAcceptsAnotherRunOfTheControl(t *testing.T) {
	for n := *first; n < *first+min(*seeds, *compared); n++ {
		p := newPlan(n)
		h := simulate(t, p.control(), n, false)
		if found := append(h.judgeTerms(), h.judgeGaps(newControl(t, p))...); len(found) > 0 {
			t.Fatalf("seed %d: %s\n%v", n, strings.Join(found, "\n"), h)
		}
	}
}

// succession returns a history in which a marked leader is killed at 30s, and its follower begins at the given time.
func succession(begins time.Duration, strikes ...strike) *history {
	a := &life{index: 0, name: "a", runs: span{0, 30 * second}, works: span{0, 30 * second}, epoch: 1, endedBy: kill}
	b := &life{index: 1, name: "b", runs: span{second, time.Hour}, works: span{begins, time.Hour}, epoch: 2, endedBy: kill}
	return &history{
		plan: day(), lives: []*life{a, b}, terms: []*life{a, b}, strikes: strikes, end: time.Hour,
		writes: [clusters][]write{{{29 * second, 29 * second, "a", "a", grace}, {begins, begins, "b", "b", leaseDuration}}},
	}
}

func (h *history) with(change func(h *history, a, b *life)) *history {
	change(h, h.lives[0], h.lives[1])
	return h
}

func (s strike) withPods(pods ...int) strike {
	s.pods = pods
	return s
}

func TestJudgeExcusesOnlyThePriceAndTheFaultsOfStockPods(t *testing.T) {
	hit := func(k kind, from, to time.Duration) strike {
		return strike{fault: fault{kind: k}, span: span{from * second, to * second}, pods: []int{0, 1}}
	}
	stockFollower := func(h *history, _, b *life) { h.plan.pods[1].stock, b.stock = true, true }
	stockLeaderRenewedAt := func(at time.Duration) func(*history, *life, *life) {
		return func(h *history, a, _ *life) { a.stock, h.writes[0][0].at = true, at }
	}
	const fine, idle = "", "no leader"
	for name, c := range map[string]struct {
		history *history
		want    string
	}{
		"as fast as a Lease":                     {succession(47 * second), fine},
		"slower without a reason":                {succession(60 * second), idle},
		"Redis restarts with the kill":           {succession(152*second, hit(redisRestart, 30, 35)), fine},
		"and the wait exceeds the grace":         {succession(170*second, hit(redisRestart, 30, 35)), idle},
		"Redis was away long before the kill":    {succession(152*second, hit(redisAway, 20, 200)), idle},
		"the marked server is back":              {succession(60*second, hit(redisAway, 30, 45)), fine},
		"and the follower waits on":              {succession(152*second, hit(redisAway, 30, 45)), idle},
		"Redis was slow before the kill":         {succession(58*second, hit(redisSlow, 26, 29)), idle},
		"only the leader has lost Redis":         {succession(60*second, hit(redisAway, 30, 45).withPods(0)), idle},
		"a flush costs one more LeaseDuration":   {succession(62*second, hit(redisFlush, 31, 31)), fine},
		"a flush costs the grace":                {succession(152*second, hit(redisFlush, 31, 31)), idle},
		"a stock Pod waits for the grace":        {succession(152 * second).with(stockFollower), fine},
		"a stock Pod works beside ours":          {succession(20 * second).with(stockFollower), "two leaders"},
		"a stock leader overruns its Lease":      {succession(20 * second).with(stockLeaderRenewedAt(4 * second)), fine},
		"ours begins within a stock Pod's Lease": {succession(20 * second).with(stockLeaderRenewedAt(10 * second)), "two leaders"},
		"an epoch repeats":                       {succession(47 * second).with(func(_ *history, a, b *life) { b.epoch = a.epoch }), "epochs"},
		"a term ends without a reason":           {succession(47 * second).with(func(_ *history, a, _ *life) { a.endedBy = "" }), "needless"},
		"a leader that got SIGTERM has left its mark": {
			succession(152*second, hit(redisRestart, 30, 35)).with(func(_ *history, a, _ *life) { a.endedBy = sigterm }), idle},
	} {
		t.Run(name, func(t *testing.T) {
			lease := func(int) *history { return succession(47 * second) }
			got := strings.Join(append(c.history.judgeTerms(), c.history.judgeGaps(lease)...), "\n")
			if (got == fine) != (c.want == fine) || !strings.HasPrefix(got, c.want) {
				t.Errorf("the judge finds %q, want %q", got, c.want)
			}
		})
	}
}
