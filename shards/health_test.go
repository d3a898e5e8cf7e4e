package shards

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestUnhealthyMemberHandsOverAllShardsAndReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 4)
		var healthy atomic.Bool
		g.join("a", func(c *Config) {
			c.HealthCheck = func(context.Context) error {
				if !healthy.Load() {
					return errors.New("no database")
				}
				return nil
			}
		})
		g.join("b")
		for _, want := range []int{0, 2, 0, 2} {
			healthy.Store(want > 0)
			if time.Sleep(leaseDuration); g.counts()["a"] != want || g.counts()["b"] != 4-want {
				t.Errorf("the members lead %v, want %d for a", g.counts(), want)
			}
		}
	})
}

func TestShardThatCannotMoveFailsTheCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		a := g.join("a", func(c *Config) {
			c.StopTimeout, c.Work = leaseDuration, func(context.Context, int) error { <-t.Context().Done(); return nil }
		})
		time.Sleep(2 * retryPeriod)
		g.join("b")
		if time.Sleep(2 * leaseDuration); a.Check(nil) == nil || g.counts()["a"] != 2 {
			t.Errorf("the check says %v, and the members lead %v", a.Check(nil), g.counts())
		}
	})
}
