//go:build long || !race

package election

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/redlock"
)

func TestBetterCandidateThatCannotAcquireAsksEverMoreRarely(t *testing.T) {
	inContest(t, func(c contest) {
		c.join("leader", 0)
		c.join("broken", 9, func(cfg *Config) {
			cfg.FenceFloor = func(context.Context) (uint64, error) { return 0, errors.New("no database") }
		})
		time.Sleep(10 * time.Minute)
		if terms := len(c.h.of("leader", "started")); terms < 2 || terms > 6 {
			c.Errorf("there were %d terms:%v", terms, c.h)
		}
	})
}

func TestRollingUpdateMovesTheLeaderOnce(t *testing.T) {
	for _, step := range []time.Duration{time.Second, 10 * time.Second, time.Minute} {
		for leaderAt := range 3 {
			t.Run(fmt.Sprintf("every %v, the leader goes as number %d", step, leaderAt), func(t *testing.T) {
				inContest(t, func(c contest) {
					old := []*replica{c.join("old", 1), c.join("old", 1), c.join("old", 1)}
					old[0], old[leaderAt] = old[leaderAt], old[0]
					for _, r := range old {
						c.join("new", 2)
						time.Sleep(step)
						r.end()
					}
					time.Sleep(2 * defaultLease)
					c.wantLeaders("old", "new")
				})
			})
		}
	}
}

func TestLeaderStepsDownForACandidateThatHasBeenBetterForALeaseDuration(t *testing.T) {
	inContest(t, func(c contest) {
		leader := c.join("leader", 0)
		brief := c.join("brief", 9)
		time.Sleep(defaultLease - time.Second)
		brief.end()
		c.join("better", 1)
		c.join("best", 2)
		time.Sleep(defaultLease - time.Second)
		c.wantLeaders("leader")
		time.Sleep(6 * defaultRetry) // The rank of brief still counts.
		c.wantLeaders("leader", "best")
		time.Sleep(10 * defaultLease)
		c.wantLeaders("leader", "best")
		c.wantReason(leader.m, 0, redlock.EndOutranked)
	})
}

func TestLeaderThatCannotWorkIsReplacedByOneThatCan(t *testing.T) {
	inContest(t, func(c contest) {
		var broken, never atomic.Bool
		leader := c.join("leader", 9, unless(&broken))
		c.join("follower", 0, unless(&never))
		time.Sleep(time.Minute)
		broken.Store(true)
		time.Sleep(16 * time.Second)
		c.wantLeaders("leader", "follower")
		c.wantReason(leader.m, 0, redlock.EndUnable)
		time.Sleep(time.Minute)
		c.wantLeaders("leader", "follower")
		broken.Store(false)
		time.Sleep(defaultLease + 4*defaultRetry)
		c.wantLeaders("leader", "follower", "leader")
	})
}

func TestNamedSuccessorKeepsItsTermAgainstAnyPriority(t *testing.T) {
	inContest(t, func(c contest) {
		var broken atomic.Bool
		best := c.join("best", 9)
		c.join("better", 5)
		c.join("named", 0, unless(&broken))
		if err := RequestHandover(c.Context(), best.m, "ns", "name", "named"); err != nil {
			c.Fatal(err)
		}
		time.Sleep(time.Hour / 10)
		c.wantLeaders("best", "named")
		c.wantReason(best.m, 0, redlock.EndSteppedDown)
		broken.Store(true)
		time.Sleep(20 * time.Second)
		c.wantLeaders("best", "named", "best")
	})
}

func TestFollowerOfEqualRankReadsOncePerLeaseDuration(t *testing.T) {
	// The follower reads again when the TTL that it has seen would end, which is every 14 s. The test counts over a multiple of that
	// period, so that the count does not depend on the time of the first read.
	const readPeriod = 14 * time.Second
	commands := func(priority int) (n int) {
		inContest(t, func(c contest) {
			var never atomic.Bool
			c.join("leader", priority, unless(&never))
			c.join("follower", priority, unless(&never))
			time.Sleep(defaultLease)
			before := c.server.CommandCount()
			time.Sleep(10 * readPeriod)
			n = c.server.CommandCount() - before
		})
		return n
	}
	const perRenewal, perRead = 5, 10 // These counts include the commands inside the scripts.
	if plain, ranked := commands(0), commands(7); plain != ranked || plain > 70*perRenewal+10*perRead {
		t.Errorf("Redis executes %d commands without a priority, and %d with the same one", plain, ranked)
	}
}

func TestOutageThatAllShareMovesNothing(t *testing.T) {
	inContest(t, func(c contest) {
		var first, second atomic.Bool
		c.join("leader", 0, unless(&first))
		time.Sleep(defaultRetry / 2)
		c.join("follower", 0, unless(&second))
		first.Store(true) // The leader is the first to notice the failure, and the last to notice its end.
		time.Sleep(2 * defaultRetry)
		second.Store(true)
		time.Sleep(time.Minute)
		second.Store(false)
		time.Sleep(2 * defaultRetry)
		first.Store(false)
		time.Sleep(time.Minute)
		c.wantLeaders("leader")
	})
}
