//go:build envtest

package baddays

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// An event takes one step after the other, and returns when it is over.

// redisDowntime is how long there is no primary in a failover or a drain.
const redisDowntime = 5 * time.Second

// during returns an event in which all faults last for d.
func during(d time.Duration, faults ...fault) func(*cell) {
	return func(c *cell) {
		for _, begin := range faults {
			end := begin(c)
			defer end()
		}
		c.pass(d)
	}
}

// blip begins a short fault just before the next write of the periodic object, so that the fault meets a write.
func blip(d time.Duration, f fault) func(*cell) {
	return func(c *cell) {
		c.awaitReconcile(periodicObject, time.Now(), patience)
		c.wait(requeuePeriod - 300*time.Millisecond)
		during(d, f)(c)
	}
}

func redisRestartsEmpty(c *cell) { c.redis.RestartEmpty() }

func redisFailsOver(c *cell) {
	c.redis.Kill()
	c.wait(redisDowntime)
	c.promoteStandby()
	for _, r := range c.replicas {
		r.useStandby()
	}
}

func oneStoreAfterTheOther(c *cell) {
	during(time.Minute, redisIsAway)(c)
	c.pass(time.Minute)
	during(time.Minute, apiIsAway)(c)
}

func outageComesAndGoes(c *cell) {
	for _, outage := range []fault{apiIsAway, balancerHasNoServer, apiIsAway, balancerHasNoServer} {
		c.wait(3 * time.Second)
		during(15*time.Second, outage)(c)
	}
}

// apiStallsFiveTimes leaves enough time between two stalls for a new leader.
func apiStallsFiveTimes(c *cell) {
	for range 5 {
		during(6*time.Second, apiStalls)(c)
		c.pass(15 * time.Second)
	}
}

func leadersNodeIsLost(c *cell) { c.leader().loseNode() }

func redisRestartsAfter503s(gap time.Duration) func(*cell) {
	return func(c *cell) {
		during(time.Minute, balancerHasNoServer)(c)
		c.wait(gap)
		redisRestartsEmpty(c)
	}
}

// objectMeetsHangingConnections creates an object at the start of the fault, because work can resume before its end.
func objectMeetsHangingConnections(c *cell) {
	defer openConnectionsHang(c)()
	from := time.Now()
	c.demandWork(c.scale(time.Minute))
	c.passSince(from, time.Minute)
}

func drainEvictsLeaderAndRedis(c *cell) {
	c.redis.Kill()
	leaderGetsSIGTERM(c)
	c.wait(redisDowntime)
	c.redis.RestartEmpty()
}

func leaderAndRedisAreKilled(c *cell) {
	c.redis.Kill()
	leaderIsKilled(c)
	c.redis.RestartEmpty()
}

// leaseIsLabelled makes the leader's next write a conflict, which costs it two more slow requests.
func leaseIsLabelled(c *cell) {
	defer requestsTake(3 * time.Second)(c)()
	c.settle()
	label := []byte(`{"metadata": {"labels": {"team": "platform"}}}`)
	_, err := c.leases().Patch(c.t.Context(), c.leaseName, types.MergePatchType, label, metav1.PatchOptions{})
	must.Succeed(c.t, err)
	c.pass(time.Minute)
}

func sigtermWithSlowRequests(c *cell) {
	defer requestsTake(2200 * time.Millisecond)(c)()
	c.settle()
	during(time.Minute, leaderGetsSIGTERM)(c)
}

// rolloutMeetsSlowRequests begins after halfARollout. The leader comes back as the last Pod with a Lease alone.
func rolloutMeetsSlowRequests(c *cell) {
	handOver(c)
	during(time.Minute, leadersRequestsTake(verySlow))(c)
}

// formerLeaderReturns lets a whole term begin and end while the leader reaches only a former primary.
func formerLeaderReturns(c *cell) {
	former, from := c.leader(), time.Now()
	regainAPI := leaderLosesAPI(c)
	regainPrimary := redisHasTwoPrimaries(c)
	next := c.other(former)
	next.await(began, from)
	c.settle()
	next.delete()
	regainAPI()
	c.pass(15 * time.Second) // in which only the Lease can tell the former leader of that term
	regainPrimary()
}

// handOver deletes the leader's Pod. Its replacement starts after the handover, since a new Pod takes longer than a process.
func handOver(c *cell) {
	c.deposeLeader().start()
	c.settle()
}

// handOverToAYoungFollower begins and ends with one replica, as a rolling update of one replica does.
func handOverToAYoungFollower(c *cell) {
	start := c.other(c.leader()).start()
	time.Sleep(time.Until(start.Add(c.scale(time.Second))))
	c.deposeLeader()
	c.settle()
}

// deposeLeader deletes the leader's Pod, and waits until the follower works.
func (c *cell) deposeLeader() (former *replica) {
	former, from := c.leader(), time.Now()
	former.delete()
	c.other(former).await(reconciled, from)
	return former
}
