//go:build long || !race

package orlease

import (
	"slices"
	"testing"
	"time"
)

func TestPreferredPodThatKeepsCrashingCostsOneExitAndThenEverFewer(t *testing.T) {
	for _, stores := range []stores{orLease, redisAlone} {
		p := crashDay(2, fault{kind: nothing, target: everyPod, lasts: 20 * time.Minute})
		p.stores, p.pods[0].priority = stores, 1
		p.pods[1].priority, p.pods[1].joins, p.pods[1].diesAfter = 2, onset, 3*second
		h := simulate(t, p, 1, false)
		var pauses []time.Duration
		terms := slices.DeleteFunc(h.termsIn(0), func(term *life) bool { return term.index != 1 })
		for i := 1; i < len(terms); i++ {
			pauses = append(pauses, (terms[i].works.from - terms[i-1].works.to).Truncate(time.Minute))
		}
		if want := []time.Duration{5 * time.Minute, 10 * time.Minute}; !slices.Equal(pauses, want) || len(h.judgeExclusion(0)) > 0 {
			t.Errorf("it leads again after %v, want %v\n%v", pauses, want, h)
		}
		gaps := slices.DeleteFunc(h.gaps(0), func(gap span) bool { return gap.from < onset || gap.from > onset+150*second })
		var idle time.Duration
		for _, gap := range gaps {
			idle += gap.length()
		}
		if t.Logf("%q: nobody leads for %v of 150 s", stores, idle); idle > 3*second {
			t.Errorf("nobody leads for %v\n%v", idle, h)
		}
	}
}
