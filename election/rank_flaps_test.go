package election

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// failing returns a CanWork that fails for the first of every so many calls.
func failing(failures, calls int) func(*Config) {
	var count int
	return func(cfg *Config) {
		cfg.CanWork = func(context.Context) error {
			if count++; count%calls < failures {
				return errors.New("the database has timed out")
			}
			return nil
		}
	}
}

func TestFollowerWithItsOwnFailuresStillReplacesAWorseLeader(t *testing.T) {
	inContest(t, func(c contest) {
		c.join("mostly broken", 0, failing(11, 12))
		c.join("mostly healthy", 0, failing(1, 25))
		time.Sleep(20 * time.Second)
		c.wantLeaders("mostly broken", "mostly healthy")
	})
	inContest(t, func(c contest) {
		c.join("broken", 0, failing(1, 1))
		c.join("broken and preferred", 1, failing(1, 1))
		time.Sleep(20 * time.Second)
		c.wantLeaders("broken", "broken and preferred")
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
