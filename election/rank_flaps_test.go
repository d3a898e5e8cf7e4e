package election

import (
	"context"
	"errors"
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
