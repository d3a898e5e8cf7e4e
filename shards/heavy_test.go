//go:build long && !gate

package shards

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The database of all members is down for some minutes.
func TestShardsAreEvenAfterAllWorkHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 6)
		var broken atomic.Bool
		for i := range 3 {
			g.join(fmt.Sprint("m", i), workUnless(&broken))
		}
		time.Sleep(5 * retryPeriod)
		g.wantEven(3)
		broken.Store(true)
		time.Sleep(450 * time.Second)
		broken.Store(false)
		time.Sleep(time.Minute)
		// A shard may have moved to a member where it had not failed lately. It moves back only after the pause of that failure.
		if counts := g.counts(); counts[""] > 0 || max(counts["m0"], counts["m1"], counts["m2"]) > 4 {
			t.Errorf("a minute after the failures they lead %v", counts)
		}
		time.Sleep(32 * leaseDuration) // The pause has doubled three times.
		g.wantEven(3)
	})
}

func TestSlowShardsDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 64)
		work := withWork(func(ctx context.Context, shard int) error {
			<-ctx.Done()
			if shard < 32 {
				time.Sleep(10 * time.Minute)
			}
			return nil
		})
		g.join("a", work)
		time.Sleep(3 * retryPeriod)
		g.join("b", work)
		time.Sleep(time.Minute)
		if counts := g.counts(); counts["b"] < 8 {
			t.Errorf("a minute after b has joined, the members lead %v", counts)
		}
	})
}
