//go:build long || !race

package resourcelock_test

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// It logs an error once per RetryPeriod at most, and waits again afterwards.
func TestWaitingFollowerSurvivesAnOutage(t *testing.T) {
	inBoth(t, func(t *testing.T, s servers) {
		newCandidate(t, s.manager(t), "a", fast).run(t)
		time.Sleep(time.Second)
		m, network := s.remote(t)
		ops := new(opsLock)
		b := newCandidate(t, m, "b", fast, ops.record).run(t)
		time.Sleep(3 * retryPeriod)
		network.each((*bubble.Link).Silence)
		start := time.Now()
		time.Sleep(time.Minute)
		if n := len(ops.since(start)); n > int(time.Minute/retryPeriod)+1 {
			t.Errorf("%d calls in a minute of silence", n)
		}
		network.mend()
		time.Sleep(3 * retryPeriod)
		if got := b.elector.GetLeader(); got != "a" {
			t.Errorf("b sees %q", got)
		}
	})
}
