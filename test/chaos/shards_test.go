//go:build chaos && linux

package chaos

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

const (
	numShards  = 64
	numMembers = 8 // at most
	shardsTTL  = 3 * time.Second
)

// TestShards has members join, leave, be killed and frozen, one after the other, and compares what becomes of the shards with
// what package shards promises.
func TestShards(t *testing.T) {
	g := newGroup(t)
	g.join()
	g.settle()
	for len(g.living) < numMembers {
		g.change("a member joins", 0, func() (least int) {
			g.join()
			return numShards / len(g.living)
		})
	}
	g.change("a member leaves", 0, func() (least int) {
		m, owned := g.remove()
		g.finish(m)
		return owned
	})
	g.change("a member is killed", g.ttl, func() (least int) {
		m, owned := g.remove()
		g.end(m)
		return owned
	})
	frozen, owned := g.remove()
	g.change("a member is frozen", g.ttl, func() (least int) {
		g.try(frozen, frozen.Stop)
		return owned
	})
	g.change("it goes on", 0, func() (least int) {
		g.try(frozen, frozen.Continue)
		g.living = append(g.living, frozen)
		return numShards / len(g.living)
	})
	g.checkHandovers()
	g.checkLeftovers(g.living, time.Now(), leftover.ManyLeases)
	for _, m := range g.living {
		g.finish(m)
	}
	if err := g.history.shardRecord().check(); err != nil {
		t.Error(err)
	}
	t.Log(g.table.String())
}

// group is members that share out shards. Nothing goes wrong with their server.
type group struct {
	*cluster
	server    *redistest.Server
	living    []*contender
	joined    int64           // when the process of the last new member had started
	handovers []time.Duration // how long shards that were handed over had no leader
	table     strings.Builder // of figures
}

func newGroup(t *testing.T) *group {
	t.Helper()
	c := &cluster{t: t, setup: setup{ttl: shardsTTL}, history: newHistory()}
	c.folder = t.TempDir()
	t.Cleanup(func() { c.keep(c.folder) })
	g := &group{cluster: c, server: redistest.Start(t)}
	fmt.Fprintf(&g.table, "%d shards, TTL %v, RetryPeriod %v; how long those that moved had no leader, and when the last had one\n",
		numShards, g.ttl, retryPeriod(g.ttl))
	fmt.Fprintf(&g.table, "%-20s%9s%7s%10s%10s%10s\n", "", "members", "moves", "median", "longest", "settled")
	return g
}

// join starts a member.
func (g *group) join() {
	g.t.Helper()
	m := &contender{number: len(g.candidates), life: 1}
	g.candidates, g.living = append(g.candidates, m), append(g.living, m)
	g.launch(m, order{Name: m.String(), Kind: byShards, TTL: g.ttl, Addrs: []string{g.server.Addr()}, Shards: numShards})
	g.t.Cleanup(func() { g.end(m) })
	g.awaitBegin(m)
	g.joined = now()
}

// remove takes the first of the living members from them, and returns it with the number of its shards.
func (g *group) remove() (m *contender, owned int) {
	all, _ := g.owned()
	m, g.living = g.living[0], g.living[1:]
	return m, all[m.String()]
}

// owned returns how many shards each member has by its latest work, and whether the living share them out evenly.
func (g *group) owned() (owned map[string]int, even bool) {
	var living []string
	for _, m := range g.living {
		living = append(living, m.String())
	}
	return g.history.shardRecord().owned(numShards, living, now()-int64(2*retryPeriod(g.ttl)))
}

// settle waits until the living members share out the shards evenly, and then for two RetryPeriods: what moves in these moves
// without need.
func (g *group) settle() {
	g.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(pieceOfWork) {
		owned, even := g.owned()
		if even {
			break
		}
		if time.Now().After(deadline) {
			g.t.Fatalf("the members have these numbers of %d shards: %v", numShards, owned)
		}
	}
	time.Sleep(2 * retryPeriod(g.ttl))
}

// change has something happen to the members, and judges what comes of it. expiry is how long the leases of a member that cannot
// release them live on. do returns how many shards must move at least.
func (g *group) change(what string, expiry time.Duration, do func() (least int)) {
	g.t.Helper()
	g.history.strike("members", what)
	began := now()
	least := do()
	g.settle()
	g.history.heal("members")

	f := g.history.shardRecord().since(began)
	if owned, even := g.owned(); !even || f.moves != least {
		g.t.Errorf("%s: %d shards moved, and %d had to; the members have %v", what, f.moves, least, owned)
	}
	if f.moves == 0 {
		return
	}
	median, longest := f.unled[len(f.unled)/2], f.unled[len(f.unled)-1]
	fmt.Fprintf(&g.table, "%-20s%9d%7d%10v%10v%10v\n", what, len(g.living), f.moves,
		median.Round(time.Millisecond), longest.Round(time.Millisecond), f.settled.Round(time.Millisecond))

	if expiry == 0 {
		g.handovers = append(g.handovers, f.unled...)
	}
	settled := f.settled - time.Duration(max(0, g.joined-began)) // a process may start slowly
	if most := expiry + 2*retryPeriod(g.ttl) + time.Second; settled > most {
		g.t.Errorf("%s: the last shard had its leader after %v, %v is allowed", what, settled, most)
	}
}

// checkHandovers makes sure that whoever gets a shard is woken by its release. That takes milliseconds, and more on a busy machine.
// Without it half of them would wait for half a RetryPeriod.
func (g *group) checkHandovers() {
	g.t.Helper()
	slices.Sort(g.handovers)
	if median := g.handovers[len(g.handovers)/2]; median > retryPeriod(g.ttl)/4 {
		g.t.Errorf("half of the shards that were handed over had no leader for %v or more", median)
	}
}
