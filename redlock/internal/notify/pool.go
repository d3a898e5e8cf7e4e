package notify

import (
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// poolCounts is what a client knows of its connections, in both of its pools.
type poolCounts struct{ open, closed, uses uint32 }

func (ls *Listener) poolCounts() (counts poolCounts) {
	c, ok := ls.client.(interface{ PoolStats() *redis.PoolStats })
	if !ok {
		return counts
	}
	stats := *c.PoolStats()
	for _, pool := range []redis.PoolStats{stats, transport.PipelinePool(stats)} {
		counts.open += pool.TotalConns
		counts.closed += pool.StaleConns
		counts.uses += pool.Hits + pool.Misses
	}
	return counts
}

// hasSwitchedServer reports whether a client has closed as many connections as it had before. A Sentinel client closes all of
// them when another server becomes the primary, but keeps its subscriptions. The old primary still answers these, and
// publishes no release.
func hasSwitchedServer(before, now poolCounts) bool {
	closed := now.closed - before.closed
	return closed > 0 && closed >= before.open
}

// KeepDuring calls send, which sends a periodic command. In an idle client, that command finds the
// pool's connections expired, which must not count as a switch of the server.
func (ls *Listener) KeepDuring(send func()) {
	before := ls.poolCounts()
	ls.pool.pause(before)
	send()
	if now := ls.poolCounts(); now.uses != before.uses {
		ls.endPause(now)
		return
	}
	// A majority of the nodes has answered before the command to this one took a connection.
	ls.spawn(func() {
		if backoff.Sleep(ls.ctx, ls.timeout()) {
			ls.endPause(ls.poolCounts())
		}
	})
}

// endPause ends what KeepDuring began. The command may have waited for a silent primary until a
// real switch closed its connection. The pool cannot tell that from an expiry, but a ping can.
func (ls *Listener) endPause(now poolCounts) {
	if hasDisregarded := ls.pool.resume(now); hasDisregarded && !hasOneAddress(ls.client) {
		ls.RequestCheck()
	}
}

// hasOneAddress reports whether client is known never to switch its server.
func hasOneAddress(client subscriber) bool {
	c, ok := client.(*redis.Client)
	return ok && !transport.IsSentinel(c.Options())
}

// checkPool reads the pool, and returns the time until the next reading. A reading that KeepDuring
// has overtaken looks like a switch of the server, so a second one has to confirm it.
func (ls *Listener) checkPool() (hasSwitched bool, next time.Duration) {
	if hasSwitched, next = ls.pool.check(ls.poolCounts()); !hasSwitched {
		return false, next
	}
	return ls.pool.check(ls.poolCounts())
}

// poolMonitor judges the readings of a pool during one subscription. It spaces them out while the
// client sends nothing, as between the ticks of a job. Otherwise a month in virtual time would take
// millions of them. It is safe for concurrent use.
type poolMonitor struct {
	mu       sync.Mutex
	base     poolCounts // Closed connections count from this reading.
	uses     uint32
	readings int // So many readings in a row have found the same number of uses.

	pauses   int        // So many calls of KeepDuring are in progress.
	pausedAt poolCounts // The first of these calls began with this reading.
}

const (
	idleAfterReadings = 60
	idlePoolInterval  = time.Minute
)

// begin takes the reading before a subscription.
func (p *poolMonitor) begin(now poolCounts) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.base, p.readings = now, 0
}

// check takes a reading, and returns the time until the next one.
func (p *poolMonitor) check(now poolCounts) (hasSwitched bool, next time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pauses > 0 {
		return false, poolInterval
	}
	if now.uses != p.uses {
		p.uses, p.readings = now.uses, 0
	}
	next = poolInterval
	if p.readings++; p.readings > idleAfterReadings {
		next = idlePoolInterval
	}
	return hasSwitchedServer(p.base, now), next
}

// wake ends a time without use, and reports whether the readings were spaced out.
func (p *poolMonitor) wake() (wasIdle bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	wasIdle, p.readings = p.readings > idleAfterReadings, 0
	return wasIdle
}

func (p *poolMonitor) pause(now poolCounts) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pauses++; p.pauses == 1 {
		p.pausedAt = now
	}
}

// resume disregards what has happened during the pause, but not a switch before it. It reports
// whether it has disregarded a closed connection.
func (p *poolMonitor) resume(now poolCounts) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pauses--; p.pauses > 0 {
		return false
	}
	if p.pausedAt.uses == p.uses {
		p.uses = now.uses
	}
	if now.closed == p.pausedAt.closed || hasSwitchedServer(p.base, p.pausedAt) {
		return false
	}
	p.base = now
	return true
}
