//go:build long || !race

package election

import (
	"context"
	"errors"
	"math/rand/v2"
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
