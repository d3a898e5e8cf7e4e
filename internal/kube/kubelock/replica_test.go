package kubelock_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
)

// test/servers has the same case with real replicas.
func TestFollowerLeavesAReplicaAtABoundedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, redisnodes.Start(t, 1).WithID("e1"))
		replica := redisnodes.Start(t, 1).WithInfo("role:slave", "master_replid:e1")[0]
		var dials atomic.Int64
		var reachesPrimary atomic.Bool
		client := redis.NewClient(bubble.Options(func(ctx context.Context) (net.Conn, error) {
			if dials.Add(1); reachesPrimary.Load() {
				return bubble.NewLink(c.redis[0]).Dial(ctx)
			}
			return bubble.NewLink(replica).Dial(ctx)
		}))
		t.Cleanup(func() { _ = client.Close() })
		manager, err := redlock.NewSingle(client)
		must.Succeed(t, err)
		t.Cleanup(func() { _ = manager.Close() })

		leader := c.start("leader")
		follower := c.start("follower", func(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.Manager = manager })
		time.Sleep(time.Minute)
		if n := dials.Load(); n > 2*60 {
			t.Errorf("%d connections in a minute", n)
		}

		reachesPrimary.Store(true)
		leader.setFate(refuseAll)
		leader.toRedis.Silence()
		time.Sleep(leaseDuration + retryPeriod)
		if !follower.leads() {
			t.Errorf("the follower does not lead: %q", follower.linesWith(""))
		}
	})
}
