//go:build chaos && linux

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func (c *cluster) candidateFaults(cand *contender) []func() fault {
	restart := func() { c.end(cand); c.start(cand) }
	name := func(what string) string { return fmt.Sprintf("candidate %d is %s", cand.number, what) }
	return []func() fault{
		func() fault { return fault{name("killed"), func() { c.end(cand) }, restart} },
		func() fault { return fault{name("told to end"), func() { c.terminate(cand) }, restart} },
		func() fault {
			return fault{name("frozen"), func() { c.try(cand, cand.Stop) }, func() { c.try(cand, cand.Continue) }}
		},
		func() fault { return c.throttle(cand) },
	}
}

// throttle has a candidate run half of the time only, as one does that uses up its share of the CPU.
func (c *cluster) throttle(cand *contender) fault {
	const quota, period = 50 * time.Millisecond, 100 * time.Millisecond
	ctx, stop := context.WithCancel(c.t.Context())
	var throttling sync.WaitGroup
	strike := func() {
		p, name := cand.Process, cand.String()
		throttling.Go(func() {
			if err := p.Throttle(ctx, quota, period); err != nil && !p.ExitsWithin(patience) { // another fault may kill it
				c.history.add(told{event{What: wrong, Fault: "cannot be throttled: " + err.Error()}, name, cand.number})
			}
		})
	}
	return fault{fmt.Sprintf("candidate %d is throttled", cand.number), strike, func() { stop(); throttling.Wait() }}
}

// serverFaults are those of a server: a single one keeps its data, others lose it when they are killed.
func (c *cluster) serverFaults(r *rand.Rand, i int, s *server, jumps bool) []func() fault {
	name := func(what string) string { return fmt.Sprintf("server %d is %s", i, what) }
	faults := []func() fault{
		func() fault { return fault{name("killed"), s.Kill, s.Restart} },
		func() fault { return fault{name("frozen"), s.Stop, s.Continue} },
	}
	if !jumps {
		return faults
	}
	return append(faults, func() fault {
		off := between(r, -2*ttl, 20*ttl).Round(time.Millisecond)
		return fault{
			name(fmt.Sprintf("put off by %v", off)),
			func() { s.set(c.t, off) },
			func() { s.set(c.t, 0) },
		}
	})
}

// restartAll is a power cut.
func (c *cluster) restartAll() {
	for _, s := range c.servers {
		s.Kill()
	}
	for _, s := range c.servers {
		s.Restart()
	}
}

// powerCut draws a power cut of which the leader knows nothing, since it is cut off, and a candidate that begins right after
// it and has never heard of the leader: only the RestartGuard keeps servers without data from giving it the lease.
func (c *cluster) powerCut(r *rand.Rand) fault {
	nth := r.IntN(numCandidates - 1)
	strikes := []func(*redistest.Proxy){
		func(p *redistest.Proxy) { p.Hold(redistest.Both) },
		func(p *redistest.Proxy) { p.Drop(redistest.Both) },
		(*redistest.Proxy).Refuse,
	}
	strike := strikes[r.IntN(len(strikes))]
	var links []*redistest.Proxy
	return fault{
		"the leader is cut off, all servers restart, and another begins",
		func() {
			leader := c.leader()
			links = leader.proxies
			for _, p := range links {
				strike(p)
			}
			c.restartAll()
			newcomer := c.candidates[(leader.number+1+nth)%numCandidates]
			c.end(newcomer)
			c.start(newcomer)
		},
		func() {
			for _, p := range links {
				p.Release(redistest.Both)
				p.Accept()
			}
		},
	}
}
