//go:build chaos && linux

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// TestChaos expects one leader at a time, and rising epochs, whatever goes wrong with processes, servers and network.
func TestChaos(t *testing.T) { plans(t, false) }

// TestChaosWithClocks has the servers' wall clocks jump as well. That can let a lease expire early, so two may lead at a
// time: then the epochs are what a protected resource can tell them by, and they must rise all the same.
func TestChaosWithClocks(t *testing.T) { plans(t, true) }

func plans(t *testing.T, jumps bool) {
	library := wallclock(t)
	each(t, 1, func(t *testing.T, seed uint64) { try(t, seed, library, jumps) })
}

// each runs one of so many plans, or that of the seed which was asked for.
func each(t *testing.T, oneOf uint64, run func(t *testing.T, seed uint64)) {
	from, to := uint64(1), max(1, *seeds/oneOf)
	if *seed != 0 {
		from, to = *seed, *seed
	}
	for n := from; n <= to; n++ {
		t.Run(fmt.Sprintf("seed=%d", n), func(t *testing.T) {
			t.Parallel()
			run(t, n)
		})
	}
}

// try runs one plan.
func try(t *testing.T, seed uint64, library string, jumps bool) {
	r := rand.New(rand.NewPCG(seed, 0))
	c := newCluster(t, setup{nodes: []int{3, 1, 5, 3}[seed%4], ttl: ttl, kinds: mixed(r), library: library})
	c.awaitLeader()
	steps := c.plan(r, jumps)
	c.run(steps)
	c.conclude(len(steps)/2, !jumps)
}

// conclude has the candidates end once all is well, and judges what they told.
func (c *cluster) conclude(faults int, exclusive bool) {
	c.t.Helper()
	c.awaitLeader()
	c.awaitEnd()
	if err := c.history.check(exclusive, c.folder); err != nil {
		c.t.Error(err)
	}
	c.sum(faults)
}

// sum logs what there was to judge, and fails the test if it was next to nothing.
func (c *cluster) sum(faults int) {
	c.t.Helper()
	terms, looks := make(map[kind]int), c.looks()
	for _, k := range []kind{byElector, byLeaderElector} {
		terms[k] = c.history.count(acquires, c.of(k)...)
	}
	c.t.Logf("%d faults: terms by %v, %d looks", faults, terms, looks)
	if terms[byElector]+terms[byLeaderElector] < 2 || looks < enoughLooks {
		c.t.Error("there was next to nothing to judge")
	}
}

// TestWallclock makes sure that the clock of a server does jump: the key expires when the clock says so.
func TestWallclock(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{nodes: 1, ttl: ttl, kinds: mixed(rand.New(rand.NewPCG(0, 0))), library: wallclock(t)})
	s, ctx, key := c.servers[0], context.Background(), redistest.Key(t)
	left := func() time.Duration { return s.Client().PTTL(ctx, key).Val().Round(10 * time.Second) }
	if err := s.Client().Set(ctx, key, "x", time.Minute).Err(); err != nil {
		t.Fatal(err)
	}
	for _, jump := range []time.Duration{30 * time.Second, -30 * time.Second, 0} {
		s.set(t, jump)
		if got, want := left(), time.Minute-jump; got != want {
			t.Errorf("a clock put off by %v leaves the key %v, not %v", jump, got, want)
		}
	}
	s.set(t, time.Hour)
	if n := s.Client().Exists(ctx, key).Val(); n != 0 {
		t.Error("the key has outlived its hour")
	}
}
