//go:build long || !race

package election

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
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
