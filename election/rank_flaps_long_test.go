//go:build long || !race

package election

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// flaky returns a CanWork that fails three times in five, and always while isDown is set.
func flaky(seed uint64, isDown *atomic.Bool) func(*Config) {
	luck := rand.New(rand.NewPCG(seed, 0))
	return func(cfg *Config) {
		cfg.CanWork = func(context.Context) error {
			if luck.IntN(5) < 3 || isDown.Load() {
				return errors.New("the database has timed out")
			}
			return nil
		}
	}
}

func TestCheckThatFlapsEverywhereMovesOnlyALeaderThatNeverPasses(t *testing.T) {
	inContest(t, func(c contest) {
		var leaderIsDown, followerIsDown atomic.Bool
		c.join("leader", 0, flaky(5, &leaderIsDown))
		c.join("follower", 0, flaky(6, &followerIsDown))
		time.Sleep(30 * time.Minute)
		c.wantLeaders("leader")
		leaderIsDown.Store(true)
		time.Sleep(2 * time.Minute)
		c.wantLeaders("leader", "follower")
	})
}

func TestCauseOfAStepDownSaysWhy(t *testing.T) {
	for want, depose := range map[string]func(c contest, leader *replica, broken *atomic.Bool){
		"leader is stepping down: it cannot work: the API server does not answer": func(c contest, _ *replica, broken *atomic.Bool) {
			c.join("follower", 0)
			broken.Store(true)
		},
		"leader is stepping down: it was outranked: a candidate with a higher priority has joined": func(c contest, _ *replica, _ *atomic.Bool) {
			c.join("follower", 2)
		},
		"leader is stepping down": func(c contest, leader *replica, _ *atomic.Bool) {
			c.join("follower", 0)
			if err := RequestStepDown(c.Context(), leader.m, "ns", "name"); err != nil {
				c.Fatal(err)
			}
			time.Sleep(defaultRetry + time.Second/2) // The leader's rank must not keep a worse follower waiting.
			c.wantLeaders("leader", "follower")
		},
	} {
		t.Run(strings.TrimPrefix(want, "leader is stepping down"), func(t *testing.T) {
			inContest(t, func(c contest) {
				var broken atomic.Bool
				leader := c.join("leader", 1, unless(&broken))
				term := leader.term.Load()
				depose(c, leader, &broken)
				time.Sleep(20 * time.Second)
				if cause := term.Cause(); !errors.Is(cause, ErrSteppedDown) || cause.Error() != want {
					t.Errorf("the cause is %q, want %q", cause, want)
				}
			})
		})
	}
}
