//go:build long && !gate

package shards

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

// The database of all members is down for some minutes.
func TestShardsAreEvenAfterAllWorkHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 6)
		var broken atomic.Bool
		for i := range 3 {
			g.join(fmt.Sprint("m", i), workUnless(&broken))
		}
		time.Sleep(5 * retryPeriod)
		g.wantEven(3)
		broken.Store(true)
		time.Sleep(450 * time.Second)
		broken.Store(false)
		time.Sleep(time.Minute)
		// A shard may have moved to a member where it had not failed lately. It moves back only after the pause of that failure.
		if counts := g.counts(); counts[""] > 0 || max(counts["m0"], counts["m1"], counts["m2"]) > 4 {
			t.Errorf("a minute after the failures they lead %v", counts)
		}
		time.Sleep(32 * leaseDuration) // The pause has doubled three times.
		g.wantEven(3)
	})
}

func TestSlowShardsDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 64)
		work := withWork(func(ctx context.Context, shard int) error {
			<-ctx.Done()
			if shard < 32 {
				time.Sleep(10 * time.Minute)
			}
			return nil
		})
		g.join("a", work)
		time.Sleep(3 * retryPeriod)
		g.join("b", work)
		time.Sleep(time.Minute)
		if counts := g.counts(); counts["b"] < 8 {
			t.Errorf("a minute after b has joined, the members lead %v", counts)
		}
	})
}

// A member whose database refuses it must not cost the shards that healthy members lead.
func TestMemberThatFailsTakesFewShardsFromOthers(t *testing.T) {
	t.Parallel()
	for name, breaks := range map[string]func(*Config){
		"Work fails": withWork(func(context.Context, int) error { return errBroken }),
		"Work fails after 3s": withWork(func(context.Context, int) error {
			time.Sleep(3 * time.Second)
			return errBroken
		}),
		"FenceFloor fails": func(c *Config) { c.FenceFloor = func(context.Context, int) (uint64, error) { return 0, errBroken } },
		"FenceFloor hangs": func(c *Config) {
			c.FenceFloor = func(ctx context.Context, _ int) (uint64, error) {
				<-ctx.Done()
				return 0, ctx.Err()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newGroup(t, 6).wantFewUnledWith(breaks) })
		})
	}
	t.Run("leases are refused", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			g := newGroup(t, 6)
			client := bubble.NewLink(g.server).Client(t)
			client.AddHook(withoutLeases{})
			m, err := redlock.NewSingle(client)
			if err != nil {
				t.Fatal(err)
			}
			g.wantFewUnledWith(func(c *Config) { c.Manager = m })
			t.Cleanup(func() { _ = m.Close() })
		})
	})
}

func TestFailureOfAllWorkCostsLittle(t *testing.T) {
	t.Parallel()
	const seconds, members = 10, 8
	calls, commands := make(map[int]int), make(map[int]int) // by members
	for _, n := range []int{1, members} {
		synctest.Test(t, func(t *testing.T) {
			g := newGroup(t, 24)
			var broken atomic.Bool
			for i := range n {
				g.join(fmt.Sprint("m", i), workUnless(&broken))
			}
			time.Sleep(5 * retryPeriod)
			broken.Store(true)
			time.Sleep(5 * retryPeriod)
			before := g.server.CommandCount()
			g.forget()
			time.Sleep(seconds * time.Second)
			calls[n], _ = g.forget()
			commands[n] = g.server.CommandCount() - before
			broken.Store(false)
		})
	}
	if calls[members] > 2*calls[1] || commands[members] > 2*commands[1] {
		t.Errorf("calls of Work by members: %v; commands: %v", calls, commands)
	}
}
