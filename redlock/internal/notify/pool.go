package notify

import (
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// poolStats returns what the client knows of its connections.
func (ls *Listener) poolStats() redis.PoolStats {
	if c, ok := ls.client.(interface{ PoolStats() *redis.PoolStats }); ok {
		return *c.PoolStats()
	}
	return redis.PoolStats{}
}

// hasSwitchedServer reports whether a client has closed as many connections as it had before. A Sentinel client closes all of
// them when another server becomes the primary, but keeps its subscriptions. The old primary still answers these, and
// publishes no release.
func hasSwitchedServer(before, now redis.PoolStats) bool {
	had, closed := before.TotalConns, now.StaleConns-before.StaleConns
	before, now = transport.PipelinePool(before), transport.PipelinePool(now)
	had, closed = had+before.TotalConns, closed+now.StaleConns-before.StaleConns
	return closed > 0 && closed >= had
}

// poolPace spaces out the readings of a pool while its client sends nothing, as between the ticks of a job. Otherwise a month in
// virtual time would take millions of them.
type poolPace struct {
	uses     uint32
	readings int // So many readings in a row have found the same number of uses.
}

const (
	idleAfterReadings = 60
	idlePoolInterval  = time.Minute
)

// next returns the time until the next reading.
func (p *poolPace) next(now redis.PoolStats) time.Duration {
	pipelines := transport.PipelinePool(now)
	if uses := now.Hits + now.Misses + pipelines.Hits + pipelines.Misses; uses != p.uses {
		*p = poolPace{uses: uses}
	}
	if p.readings++; p.readings > idleAfterReadings {
		return idlePoolInterval
	}
	return poolInterval
}

// wake ends a time without use, and reports whether the readings were spaced out.
func (p *poolPace) wake() (wasIdle bool) {
	wasIdle, p.readings = p.readings > idleAfterReadings, 0
	return wasIdle
}
