//go:build servers

package servers

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/contention"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// nodeSet is the servers of a Redlock. The last one is behind a proxy.
type nodeSet struct {
	servers []*redistest.Server
	proxy   *redistest.Proxy
}

func (n nodeSet) clients(t *testing.T) []redlock.Node {
	proxied := redis.NewClient(&redis.Options{Addr: n.proxy.Addr()})
	t.Cleanup(func() { _ = proxied.Close() })
	return append(onServers(n.servers[:len(n.servers)-1])(t), proxied)
}

// Five processes compete for a lock, an election, shards and a job at once. The control is the same
// load on healthy servers. hack/bench does this with plain locks: with the race detector, a second
// busy key would lengthen the round trips until five nodes with two hung ones cannot keep up.
func TestMinorityThatFailsCostsCompetingProgramsLittle(t *testing.T) {
	const little, maxWait = 100 * time.Millisecond, 2 * time.Second
	control := compete(t, 3, func(nodeSet) {})
	for name, fault := range map[string]struct {
		nodes  int
		share  float64       // At least this share of the control's work is done.
		delay  time.Duration // The median wait grows by this much at most.
		strike func(nodeSet)
	}{
		"one of three hangs":     {3, 0.98, little, func(n nodeSet) { n.servers[0].Stop() }},
		"one of three is killed": {3, 0.98, little, func(n nodeSet) { n.servers[0].Kill() }},
		"one comes back, and then another hangs": {3, 0.98, little, func(n nodeSet) {
			n.servers[0].Stop()
			time.Sleep(2 * time.Second)
			n.servers[0].Continue()
			time.Sleep(2 * time.Second)
			n.servers[1].Stop()
		}},
		// These two cost time: see docs/locks.md#limits.
		"two of five hang": {5, 0.9, maxWait, func(n nodeSet) {
			n.servers[0].Stop()
			n.servers[1].Stop()
		}},
		"one of three is slower than the timeout": {3, 0.8, maxWait, func(n nodeSet) {
			n.proxy.Delay(redistest.ToClient, 700*time.Millisecond)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			for load, result := range compete(t, fault.nodes, fault.strike) {
				median, usual := result.Percentile(50, time.Time{}), control[load].Percentile(50, time.Time{})
				if result.Share() < fault.share*control[load].Share() || median-usual > fault.delay {
					t.Errorf("%s: %v\nwithout the fault: %v", load, result, control[load])
				}
			}
		})
	}
}

// compete runs all loads, strikes after a second, and checks that no work overlaps.
func compete(t *testing.T, nodes int, strike func(nodeSet)) map[string]contention.Result {
	const processes, duration = 5, 18 * time.Second
	servers := redistest.StartN(t, nodes)
	set := nodeSet{servers, redistest.NewProxy(t, servers[nodes-1].Addr())}
	var managers []*redlock.Manager
	for range processes {
		manager, err := redlock.NewRedlock(set.clients(t), redlock.Config{})
		must.Succeed(t, err)
		defer manager.Close()
		managers = append(managers, manager)
	}

	ctx, stop := context.WithTimeout(t.Context(), duration)
	defer stop()
	var mu sync.Mutex
	var running sync.WaitGroup
	results := make(map[string]contention.Result)
	for name, load := range map[string]contention.Load{
		"locks": contention.FencedLocks, "elections": contention.Elections, "shards": contention.Shards, "jobs": contention.Jobs,
	} {
		running.Go(func() {
			result := load(ctx, managers, 1)
			t.Logf("%s: %v", name, result)
			if len(result.Violations) > 0 {
				t.Errorf("%s: %v", name, result.Violations)
			}
			mu.Lock()
			defer mu.Unlock()
			results[name] = result
		})
	}
	time.Sleep(time.Second)
	strike(set)
	running.Wait()
	return results
}
