//go:build long || !race

package shards

import (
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
