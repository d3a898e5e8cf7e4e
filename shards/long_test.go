//go:build long

package shards

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestShardWhoseWorkAlwaysFailsMovesFewOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 12)
		work := withWork(func(ctx context.Context, shard int) error {
			if shard != 0 {
				<-ctx.Done()
				return nil
			}
			time.Sleep(time.Second)
			return errBroken
		})
		g.join("a", work)
		g.join("b", work)
		g.join("c", work)
		time.Sleep(3 * retryPeriod)
		g.forget()
		time.Sleep(5 * time.Minute)
		g.mu.Lock()
		defer g.mu.Unlock()
		moves := 0
		for _, e := range g.events {
			if e.begins && e.shard != 0 {
				moves++
			}
		}
		if moves > 5 {
			t.Errorf("in 5 minutes %d other shards have moved", moves)
		}
	})
}

// The price of a group is the renewals of its shards, however many members there are.
func TestCommandsGrowWithTheShards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 64)
		perRetryPeriod := func() float64 {
			const periods = 5
			before := g.server.CommandCount()
			time.Sleep(periods * retryPeriod)
			return float64(g.server.CommandCount()-before) / periods
		}
		g.join("a")
		time.Sleep(2 * retryPeriod)
		alone := perRetryPeriod()
		for _, name := range []string{"b", "c", "d", "e", "f", "g", "h"} {
			g.join(name)
		}
		time.Sleep(4 * retryPeriod)
		together := perRetryPeriod()
		t.Logf("per RetryPeriod, one member sends %.0f commands, and eight %.0f", alone, together)
		if together > alone*1.3 {
			t.Errorf("eight members send %.0f commands per RetryPeriod, one sends %.0f", together, alone)
		}
	})
}

// Two of three nodes refuse all commands, as while they load their data. The third one publishes the alerts of failed announcements.
func TestFailedAnnouncementsAreFew(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 12)
		second, _ := bubble.Redis(t)
		third, _ := bubble.Redis(t)
		for _, name := range []string{"a", "b", "c"} {
			var nodes []redlock.Node
			for _, s := range []*miniredis.Miniredis{g.server, second, third} {
				nodes = append(nodes, bubble.NewLink(s).Client(t))
			}
			m, err := redlock.NewRedlock(nodes)
			if err != nil {
				t.Fatal(err)
			}
			g.join(name, func(c *Config) { c.Manager, c.QuorumFencing = m, true })
			t.Cleanup(func() { _ = m.Close() })
		}
		time.Sleep(10 * retryPeriod)
		g.wantEven(3)
		second.SetError("LOADING")
		third.SetError("LOADING")
		time.Sleep(leaseDuration) // until all leases are lost
		published := g.server.CommandCount()
		const seconds = 30
		time.Sleep(seconds * time.Second)
		if n := float64(g.server.CommandCount()-published) / seconds; n > 300 {
			t.Errorf("%.0f commands a second", n)
		} else {
			t.Logf("%.0f commands a second", n)
		}
		second.SetError("")
		third.SetError("")
		time.Sleep(10 * retryPeriod)
		g.wantEven(3)
	})
}

func TestHealthyMembersShareTheShardsOfABrokenOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 64)
		g.join("b")
		g.join("c")
		var broken atomic.Bool
		g.join("a", workUnless(&broken))
		time.Sleep(5 * retryPeriod)
		g.wantEven(3)
		broken.Store(true)
		time.Sleep(5 * retryPeriod)
		if counts := g.counts(); max(counts["b"], counts["c"]) > 34 {
			t.Errorf("they lead %v", counts)
		}
	})
}

// A member may announce itself after a loss, and before Work has returned.
func TestLostShardStaysIfWorkReturnsSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 12)
		work := func(c *Config) {
			c.Work = func(ctx context.Context, _ int) error {
				<-ctx.Done()
				time.Sleep(retryPeriod / 20)
				return nil
			}
		}
		a := g.join("a", work)
		g.join("b", work)
		g.join("c", work)
		time.Sleep(3 * retryPeriod)
		g.wantEven(3)
		before := fmt.Sprint(a.Assignment().Leaders)
		for range 20 {
			g.server.FlushAll()
			time.Sleep(5 * retryPeriod)
			if after := fmt.Sprint(a.Assignment().Leaders); after != before {
				t.Fatalf("the leaders were %v, and are %v", before, after)
			}
		}
	})
}
