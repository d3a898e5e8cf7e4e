package shards

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// The work of one shard takes long to stop. The others do not wait for it.
func TestShardsOfALeavingMemberAreLedOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 8)
		slow := -1
		a := g.join("a", func(c *Config) {
			c.Work = func(ctx context.Context, shard int) error {
				<-ctx.Done()
				if shard == slow {
					time.Sleep(time.Minute)
				}
				return nil
			}
		})
		g.join("b")
		time.Sleep(2 * retryPeriod)
		g.wantEven(2)
		slow = slices.Index(g.leader, "a")
		a.stop()
		time.Sleep(100 * time.Millisecond)
		if counts := g.counts(); counts["a"] != 1 || counts["b"] != 7 {
			t.Errorf("after 100ms the members lead %v", counts)
		}
		<-a.done
	})
}

func TestRunReturnsWhenTheManagerIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 4)
		a := g.join("a")
		time.Sleep(retryPeriod)
		_ = a.manager.Close()
		select {
		case <-a.done:
		case <-time.After(2 * leaseDuration):
			t.Fatal("Run continues")
		}
		if a.err == nil {
			t.Error("Run says nothing")
		}
	})
}
