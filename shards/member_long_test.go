//go:build long || !race

package shards

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
)

func TestShardsFollowTheMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 64
		g := newGroup(t, n)
		members := []*member{g.join("member-1")}
		time.Sleep(retryPeriod)
		g.wantEven(1)
		g.forget()
		changes := func(change func()) {
			t.Helper()
			before := g.counts()
			change()
			orphans, owned := n, make([]int, len(members))
			for i, m := range members {
				owned[i] = before[m.name]
				orphans -= owned[i]
			}
			time.Sleep(2 * retryPeriod)
			g.wantEven(len(members))
			want := orphans + fewestMoves(n, owned)
			if moves, unled := g.forget(); moves != want || unled > 20*time.Millisecond {
				t.Errorf("from %v to %v: %d shards moved, want %d, and were unled for up to %v", before, g.counts(), moves, want, unled)
			}
		}
		for len(members) < 8 {
			changes(func() { members = append(members, g.join(fmt.Sprint("member-", len(members)+1))) })
		}
		for len(members) > 4 {
			changes(func() {
				members[2].leave()
				members = slices.Delete(members, 2, 3)
			})
		}
	})
}

// Nobody can tell who lives while Redis is away. When it is back, with its data or without, everybody goes on with what it had.
func TestShardsStayWhereTheyAreWhenRedisComesBack(t *testing.T) {
	t.Parallel()
	for name, flush := range map[string]bool{"with its data": false, "empty": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newGroup(t, 12)
				members := []*member{g.join("a"), g.join("b"), g.join("c")}
				time.Sleep(2 * retryPeriod)
				g.wantEven(3)
				before := members[0].Assignment()
				for _, away := range []time.Duration{0, 20 * time.Second} {
					for _, m := range members {
						m.link.Cut()
					}
					time.Sleep(away)
					if flush {
						g.server.FlushAll()
					}
					for _, m := range members {
						m.link.Mend()
					}
					time.Sleep(2*retryPeriod + leaseDuration)
					g.wantEven(3)
					if after := members[0].Assignment(); fmt.Sprint(after.Leaders) != fmt.Sprint(before.Leaders) {
						t.Errorf("after %v the leaders were %v, and are %v", away, before.Leaders, after.Leaders)
					}
				}
			})
		})
	}
}

func TestMembersWithAnotherNumberOfShardsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 24)
		few := func(c *Config) { c.Shards = 12 }
		old := []*member{g.join("a", few), g.join("b", few)}
		time.Sleep(2 * retryPeriod)
		var logged atomic.Value
		members := []*member{g.join("c", func(c *Config) {
			c.Logger = funcr.New(func(_, line string) { logged.Store(line) }, funcr.Options{})
		}), g.join("d")}
		wantLog := func(want string) {
			t.Helper()
			if line, _ := logged.Load().(string); !strings.Contains(line, want) {
				t.Errorf("the last line of the log is %q, want %q", line, want)
			}
		}
		time.Sleep(10 * retryPeriod)
		wantLog("Waiting for members with a different shard count to stop")
		if counts := g.counts(); counts["a"] != 6 || counts["b"] != 6 || counts["c"]+counts["d"] != 0 {
			t.Errorf("while members with 12 shards work, the others have %v", counts)
		}
		old[0].leave()
		time.Sleep(2 * retryPeriod)
		if counts := g.counts(); counts["b"] != 12 {
			t.Errorf("the last member with 12 shards has %v", counts)
		}
		old[1].link.Silence()
		time.Sleep(leaseDuration + 2*retryPeriod)
		g.wantEven(2)
		wantLog("Members with a different shard count have stopped")
		old[1].link.Mend()
		time.Sleep(10 * retryPeriod)
		g.wantEven(2)
		for _, m := range members {
			m.leave()
		}
		time.Sleep(2 * retryPeriod)
		if counts := g.counts(); counts["b"] != 12 {
			t.Errorf("when the others have ended, it has %v", counts)
		}
	})
}

// Redis has lost the list of members when one with another number of shards starts. Both work until they find each other.
func TestOneNumberOfShardsRemainsWhenRedisHasLostTheMembers(t *testing.T) {
	for _, numbers := range [][2]int{{12, 24}, {24, 12}} {
		synctest.Test(t, func(t *testing.T) {
			g := newGroup(t, numbers[0])
			a := g.join("a")
			time.Sleep(5 * retryPeriod)
			g.server.FlushAll()
			b := newGroupOn(t, g.server, numbers[1]).join("b")
			time.Sleep(5 * retryPeriod)
			if x, y := len(a.Assignment().Owned), len(b.Assignment().Owned); (x == numbers[0]) == (y == numbers[1]) || x > 0 && y > 0 {
				t.Errorf("a leads %d of %d shards, and b %d of %d", x, numbers[0], y, numbers[1])
			}
		})
	}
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
