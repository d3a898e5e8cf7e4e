//go:build envtest

package baddays

import (
	"math/bits"
	"time"
)

const objectsOfADay = 24

// dayRows are the days that every way goes through.
var dayRows = []row{
	{
		name: "day-cut-off", title: "a working replica alone loses the API server", stage: days, prepare: twoReplicas,
		measure: dayDespite((*replica).loseAPI),
		limit:   &limit{newObject: 25*time.Second - noticeTime, fixed: noticeTime, moreForRedlockelect: leaseDuration - renewDeadline},
	},
	{
		name: "day-restart", title: "the API server returns after 45 s", stage: days, prepare: twoReplicas, incident: killedFor45s,
		measure: dayOfAnIncident, limit: &limit{fixed: 3 * time.Second, moreForShards: 5 * time.Second, hasNoExit: true},
	},
	{
		name: "day-sigterm", title: "SIGTERM", stage: days, prepare: twoReplicas,
		measure: dayDespite((*replica).delete), limit: &limit{newObject: 3 * time.Second, moreForShards: 5 * time.Second, isBoundByWrites: true},
	},
	{
		name: "day-node-lost", title: "a node is lost", stage: days, prepare: twoReplicas,
		measure: dayDespite((*replica).loseNode), limit: &limit{newObject: 20 * time.Second},
	},
	{
		name: "day-redis-empty", title: "Redis returns empty after 20 s", stage: days, prepare: twoReplicas,
		measure: dayOfAnEmptyRedis, limit: &limit{newObject: 25 * time.Second, redisAloneMayExit: true},
	},
}

// twoReplicas returns when the work is distributed as the cell's way does it.
func twoReplicas(c *cell) {
	switch w := c.setup.way; {
	case w == asCron:
		twoCronReplicas(c)
	case w.hasShards():
		c.install()
		c.await("each replica leads half of the shards", func() bool {
			s := c.history.state()
			return bits.OnesCount64(s[0].shards) == shardCount/2 && bits.OnesCount64(s[1].shards) == shardCount/2
		})
		c.settle()
	default:
		leaderAndFollower(c)
	}
}

// worker returns a replica that has work. With shards in an elected manager it returns the follower, which no election protects.
func (c *cell) worker() *replica {
	switch c.setup.way {
	case inShards, asCron:
		return c.replicas[0]
	case inShardsOfAManager:
		return c.other(c.leader())
	}
	return c.leader()
}

// dayDespite measures from the start of a fault of one working replica. The fault does not end.
func dayDespite(hit func(*replica)) func(*cell) cost {
	return func(c *cell) cost {
		worker, from := c.worker(), time.Now()
		hit(worker)
		return c.day(from, from)
	}
}

func dayOfAnIncident(c *cell) cost { return c.day(c.awaitIncident()) }

// dayOfAnEmptyRedis outlasts every lease. After a quick restart, a leader would do the work before it notices its loss.
func dayOfAnEmptyRedis(c *cell) cost {
	from := time.Now()
	c.redis.Kill()
	c.pass(20 * time.Second)
	c.redis.RestartEmpty()
	return c.day(from, time.Now())
}

// day creates objects, and measures how long after end the last one is reconciled. Exits and leaders count since from.
func (c *cell) day(from, end time.Time) cost {
	if c.setup.way == asCron {
		return c.cronDay(from, end)
	}
	var objects []string
	for range objectsOfADay {
		objects = append(objects, c.createNew())
	}
	took, remark := c.awaitAll(objects, end)
	c.passSince(end, shortAftermath)
	total := c.costSince(from)
	total.noWork, total.newObject, total.remark = 0, took, remark
	return total
}
