package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/contention"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// TestContendedPlans lets programs compete for one lease while a minority of the nodes fails. They
// do almost all their work, and wait little.
func TestContendedPlans(t *testing.T) { runSeeds(t, runContended) }

var contendedLoads = []struct {
	name     string
	run      contention.Load
	duration time.Duration
}{
	{"locks", contention.Locks, 7 * time.Second},
	{"fenced locks", contention.FencedLocks, 7 * time.Second},
	{"elections", contention.Elections, 9 * time.Second},
	{"shards", contention.Shards, 20 * time.Second},
	{"jobs", contention.Jobs, 40 * time.Second},
}

// allowance is what a fault may cost.
type allowance struct {
	share float64       // At least this share of the work is done.
	wait  time.Duration // Once the fault is known, nine of ten waits are shorter.
}

var (
	costsNothing = allowance{0.99, 100 * time.Millisecond}

	// A node that answers is waited for, because it can break a tie: see docs/locks.md#limits.
	costsTime  = allowance{0.9, 3 * time.Second}
	costsCalls = allowance{0.1, 5 * time.Second}
)

var minorityFaults = []struct {
	name   string
	nodes  int
	allows allowance
	strike func(contendedNetwork)
}{
	{"one of three hangs", 3, costsNothing, func(n contendedNetwork) { n.hang(0) }},
	{"two of five hang", 5, costsNothing, func(n contendedNetwork) {
		n.hang(0)
		n.hang(1)
	}},
	{"one of three is killed", 3, costsNothing, func(n contendedNetwork) { n.each(0, (*bubble.Link).Cut) }},
	{"one comes back, and then another hangs", 3, costsNothing, func(n contendedNetwork) {
		n.hang(0)
		time.Sleep(time.Second)
		n.each(0, func(l *bubble.Link) { l.Release(bubble.Both) })
		time.Sleep(time.Second)
		n.hang(1)
	}},
	{"one of three is slower than the timeout", 3, costsTime, func(n contendedNetwork) { n.delay(0, 700*time.Millisecond) }},
	{"one of three is far away", 3, costsCalls, func(n contendedNetwork) { n.delay(0, 200*time.Millisecond) }},
}

// contendedNetwork has the links to each node.
type contendedNetwork [][]*bubble.Link

func (n contendedNetwork) each(node int, change func(*bubble.Link)) {
	for _, link := range n[node] {
		change(link)
	}
}

// hang is like SIGSTOP: what is sent meanwhile is executed when the node continues.
func (n contendedNetwork) hang(node int) { n.each(node, func(l *bubble.Link) { l.Hold(bubble.Both) }) }

func (n contendedNetwork) delay(node int, roundTrip time.Duration) {
	n.each(node, func(l *bubble.Link) { l.Delay(bubble.Both, roundTrip/2) })
}

// newManager connects a process to the servers, with short random delays that let votes split.
func (n contendedNetwork) newManager(t *testing.T, servers []*miniredis.Miniredis, r *rand.Rand) *redlock.Manager {
	var nodes []redlock.Node
	for i, server := range servers {
		link, jitter := bubble.NewLink(server), rand.New(rand.NewPCG(r.Uint64(), 0))
		link.Fate = func(bubble.Direction) (time.Time, bool) {
			return time.Now().Add(time.Duration(jitter.Int64N(int64(time.Millisecond)))), false
		}
		n[i] = append(n[i], link)
		nodes = append(nodes, link.Client(t, func(o *redis.Options) {
			o.ReadTimeout, o.ContextTimeoutEnabled, o.DialerRetries = 5*time.Second, true, 1 // as in package connect
		}))
	}
	manager, err := redlock.NewRedlock(nodes, redlock.Config{})
	must.Succeed(t, err)
	t.Cleanup(func() { _ = manager.Close() })
	return manager
}

// runContended takes the load and the fault from the seed, so that few seeds cover all pairs.
func runContended(t *testing.T, seed uint64, _ bool) (timeline string, faults []string) {
	load := contendedLoads[seed%uint64(len(contendedLoads))]
	fault := minorityFaults[seed/uint64(len(contendedLoads))%uint64(len(minorityFaults))]
	r, network := rand.New(rand.NewPCG(seed, 8)), make(contendedNetwork, fault.nodes)
	servers := make([]*miniredis.Miniredis, fault.nodes)
	for i := range servers {
		servers[i], _ = bubble.Redis(t)
	}
	managers := make([]*redlock.Manager, []int{2, 5}[r.IntN(2)])
	for i := range managers {
		managers[i] = network.newManager(t, servers, r)
	}

	ctx, stop := context.WithTimeout(t.Context(), load.duration)
	defer stop()
	var result contention.Result
	var running sync.WaitGroup
	running.Go(func() { result = load.run(ctx, managers, seed) })
	time.Sleep(time.Second)
	fault.strike(network)
	knownAt := time.Now().Add(2 * time.Second)
	running.Wait()

	faults = result.Violations
	if wait := result.Percentile(90, knownAt); result.Share() < fault.allows.share || wait > fault.allows.wait {
		faults = append(faults, fmt.Sprintf("the fault has cost too much; once it was known, 90%% began within %v", wait))
	}
	return fmt.Sprintf("%s of %d processes, %s: %v", load.name, len(managers), fault.name, result), faults
}
