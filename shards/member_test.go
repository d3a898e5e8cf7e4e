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

func TestShardsOfADeadMemberAreLedWithinOneTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 12)
		g.join("a")
		b := g.join("b")
		g.join("c")
		time.Sleep(2 * retryPeriod)
		g.wantEven(3)
		g.forget()
		b.link.Silence() // it stops at its RenewDeadline
		time.Sleep(leaseDuration + 10*time.Millisecond)
		g.wantEven(2)
		if moves, _ := g.forget(); moves != 4 {
			t.Errorf("%d shards moved, want 4", moves)
		}
		b.link.Mend()
		time.Sleep(2 * retryPeriod)
		g.wantEven(3)
		if moves, _ := g.forget(); moves != 4 {
			t.Errorf("when it is back, %d shards moved, want 4", moves)
		}
	})
}

// A member joins, requests shards, and dies before it gets them.
func TestDeadMemberIsWaitedForOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 4)
		a := g.join("a", func(c *Config) {
			c.Work = func(ctx context.Context, _ int) error {
				<-ctx.Done()
				time.Sleep(retryPeriod / 2)
				return nil
			}
		})
		time.Sleep(2 * retryPeriod)
		g.forget()
		b := g.join("b")
		time.Sleep(retryPeriod / 4)
		b.link.Silence()
		time.Sleep(2 * leaseDuration)
		if counts := g.counts(); counts["a"] != 4 || len(a.Assignment().Members) != 1 {
			t.Errorf("a leads %d shards of 4, and knows of %v", counts["a"], a.Assignment().Members)
		}
		if begun, _ := g.forget(); begun != 2 {
			t.Errorf("Work was called %d times, want once for each requested shard, 2", begun)
		}
	})
}

// In a rolling update, the last old member is out of reach for longer than its lease, so that two new members work. When it is back, one
// of them ends, and its shards are free.
func TestMemberThatIsBackWaitsForAnotherNumberOfShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 24)
		old := g.join("a", func(c *Config) { c.Shards = 12 })
		time.Sleep(2 * retryPeriod)
		b := g.join("b")
		g.join("c")
		time.Sleep(2 * retryPeriod)
		old.link.Silence()
		time.Sleep(leaseDuration + 2*retryPeriod)
		old.link.Mend()
		time.Sleep(2 * retryPeriod)
		b.leave()
		time.Sleep(2 * retryPeriod)
		g.wantEven(1)
		if counts := g.counts(); counts["c"] != 24 {
			t.Errorf("the only member with 24 shards works on %v", counts)
		}
	})
}

// The last member with the old number says when it has released its shards, so that the others need not wait for a RetryPeriod.
func TestNewNumberOfShardsIsUsedAsSoonAsTheLastMemberHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 24)
		old := g.join("a", func(c *Config) {
			c.Shards = 12
			c.Work = func(ctx context.Context, _ int) error {
				<-ctx.Done()
				time.Sleep(time.Minute)
				return nil
			}
		})
		time.Sleep(retryPeriod)
		g.join("b")
		g.join("c")
		time.Sleep(2 * retryPeriod)
		old.leave()
		g.forget()
		time.Sleep(retryPeriod / 4)
		g.wantEven(2)
		if begun, _ := g.forget(); begun != 24 {
			t.Errorf("Work was called %d times, want once for each shard", begun)
		}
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
