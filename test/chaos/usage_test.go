//go:build chaos && linux

package chaos

import (
	"os"
	"os/signal"
	"runtime"
	"runtime/metrics"
	"sync"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// usage is what the process of a candidate holds.
type usage struct {
	leftover.Usage
	HeapKiB int
}

// reportUsage answers each SIGUSR1, until stop is called.
func (c *candidacy) reportUsage() (stop func()) {
	requests := make(chan os.Signal, 1)
	signal.Notify(requests, syscall.SIGUSR1)
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for range requests {
			c.say(event{What: uses, Call: now(), Usage: c.measure()})
		}
	})
	return func() {
		signal.Stop(requests)
		close(requests)
		reporter.Wait()
	}
}

func (c *candidacy) measure() usage {
	if !c.Connects {
		runtime.GC() // A user's own client leaves the socket of a failed login to the garbage collector.
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	u := usage{Usage: leftover.OfProcess(os.Getpid()), HeapKiB: int(live[0].Value.Uint64() >> 10)}
	u.Goroutines = runtime.NumGoroutine()
	return u
}

// checkLeftovers fails the test unless the candidates are back within their bounds after a fault.
func (c *cluster) checkLeftovers(candidates []*contender, faultEnded time.Time, bounds leftover.Bounds) {
	c.t.Helper()
	for _, cand := range candidates {
		bounds := bounds
		if !cand.connects { // A user's own client keeps its idle connections.
			bounds.Connections = leftover.ManyLeases.Connections
		}
		leftover.Check(c.t, "candidate "+cand.String(), faultEnded, bounds, func() leftover.Usage { return c.askUsage(cand).Usage })
	}
}

func (c *cluster) askUsage(cand *contender) usage {
	c.t.Helper()
	c.awaitBegin(cand)
	asked := now()
	c.try(cand, func() error { return cand.Signal(syscall.SIGUSR1) })
	wait.For(c.t, "the candidate reports its usage", func() bool { return c.history.lastUsage(cand).Call >= asked })
	return c.history.lastUsage(cand).Usage
}

func (h *history) lastUsage(cand *contender) told {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.usages[cand.String()]
}
