package kubelock_test

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// These tests assert how long a fault lasts, which only virtual time can show on a busy machine.

func (c cluster) startTwo() (leader, follower *pod) {
	leader, follower = c.start("leader"), c.start("follower")
	time.Sleep(leaseDuration)
	return leader, follower
}

func (p *pod) isolate() {
	p.setFate(refuseAll)
	p.toRedis.Silence()
}

func TestOrLeaseHandsOverToAFollowerOnAnotherRedisAtItsNextPoll(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		leader := c.start("leader")
		c.redis = redisnodes.Start(t, 1).WithID("e2")
		follower := c.start("follower")
		time.Sleep(leaseDuration)
		leader.stop()
		wait.Within(t, retryPeriod, "the follower leads", follower.leads)
	})
}
