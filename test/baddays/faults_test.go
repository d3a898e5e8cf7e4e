//go:build envtest

package baddays

import (
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// A fault begins when it is called. It returns the function that ends it.
type fault func(*cell) (end func())

// A store that is away refuses connections, and keeps its data.

func redisIsAway(c *cell) func() {
	return c.forBoth(func(r *replica) func() {
		r.toRedis.Refuse()
		return r.toRedis.Accept
	})
}

func apiIsAway(c *cell) func() {
	return c.forBoth(func(r *replica) func() {
		r.toAPI.Refuse()
		r.note(lostAPI)
		return func() {
			r.toAPI.Accept()
			r.note(regainedAPI)
		}
	})
}

// A leader that loses a store gets no answer and no error, as in a network partition.

func leaderLosesRedis(c *cell) func() {
	r := c.leader()
	r.toRedis.Hold(redistest.Both)
	return func() { r.toRedis.Release(redistest.Both) }
}

func leaderLosesAPI(c *cell) func() {
	r := c.leader()
	r.loseAPI()
	return r.regainAPI
}

func apiStalls(c *cell) func() {
	return c.forBoth(func(r *replica) func() {
		r.loseAPI()
		return r.regainAPI
	})
}

func (r *replica) loseAPI() {
	r.toAPI.Hold(redistest.Both)
	r.note(lostAPI)
}

func (r *replica) regainAPI() {
	r.toAPI.Release(redistest.Both)
	r.note(regainedAPI)
}

// loseNode ends the process for good. Neither store sees its connections close.
func (r *replica) loseNode() {
	r.toAPI.Drop(redistest.Both)
	r.toRedis.Drop(redistest.Both)
	r.hasNoNode.Store(true)
	r.signal(syscall.SIGKILL)
}

func redisIsSlow(by time.Duration) fault {
	return func(c *cell) func() {
		return c.forBoth(func(r *replica) func() { return delay(r.toRedis, c.scale(by)) })
	}
}

func apiIsSlow(by time.Duration) fault {
	return func(c *cell) func() {
		return c.forBoth(func(r *replica) func() { return delay(r.toAPI, c.scale(by)) })
	}
}

func delay(p *redistest.Proxy, by time.Duration) (end func()) {
	p.Delay(redistest.ToClient, by)
	return func() { p.Delay(redistest.ToClient, 0) }
}

// These faults meet single requests, and leave their connections alone.

func requestsTake(d time.Duration) fault {
	return func(c *cell) func() {
		return c.forBoth(func(r *replica) func() { return r.gateway.delayRequests(c.scale(d)) })
	}
}

func leadersRequestsTake(d time.Duration) fault {
	return func(c *cell) func() { return c.leader().gateway.delayRequests(c.scale(d)) }
}

func everyFifthLeaseRequestFails(c *cell) func() {
	return c.forBoth(func(r *replica) func() { return r.gateway.failLeaseRequests(5) })
}

func requestsAreThrottled(c *cell) func() {
	return c.forBoth(func(r *replica) func() { return r.gateway.throttle() })
}

func openConnectionsHang(c *cell) func() {
	return c.forBoth(func(r *replica) func() { return r.gateway.hangOpenConnections() })
}

func openConnectionsFail(c *cell) func() {
	return c.forBoth(func(r *replica) func() { return r.gateway.failOpenConnections() })
}

// tokenIsRevoked leaves open watches alone, as kube-apiserver does.
func tokenIsRevoked(c *cell) func() {
	for _, r := range c.replicas {
		r.issueToken()
	}
	return func() {}
}

// balancerHasNoServer breaks the open watches, and answers every request with a 503.
func balancerHasNoServer(c *cell) func() {
	return c.forBoth(func(r *replica) func() {
		defer r.toAPI.Cut()
		return r.gateway.loseServer()
	})
}

// redisHasTwoPrimaries promotes the standby. Only the follower learns of it; the leader stays with the former primary.
func redisHasTwoPrimaries(c *cell) func() {
	leader := c.leader()
	c.promoteStandby()
	c.other(leader).useStandby()
	return leader.useStandby
}

func leaderIsKilled(c *cell) func() {
	c.leader().signal(syscall.SIGKILL)
	return func() {}
}

func leaderCrashesWithASlowCache(c *cell) func() {
	leader, from := c.leader(), time.Now()
	leader.gateway.delaySecrets(c.scale(12 * time.Second))
	leader.signal(syscall.SIGKILL)
	leader.await(gone, from)
	return func() {}
}

// leaderGetsSIGTERM starts no replacement, so the follower must take over.
func leaderGetsSIGTERM(c *cell) func() {
	c.leader().signal(syscall.SIGTERM)
	return func() {}
}

func (c *cell) forBoth(begin func(*replica) (end func())) (end func()) {
	endFirst, endSecond := begin(c.replicas[0]), begin(c.replicas[1])
	return func() {
		endFirst()
		endSecond()
	}
}

func (c *cell) promoteStandby() {
	must.Succeed(c.t, c.standby.Client().Do(c.t.Context(), "REPLICAOF", "NO", "ONE").Err())
}

func (r *replica) useStandby() {
	r.redisAddress.primary.Store(r.cell.standby)
	r.toRedis.Cut()
}
