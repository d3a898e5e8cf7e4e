//go:build long || !race

package kubelock_test

import (
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// asWithALease is how long client-go may need to replace the dead holder of a Lease. It reads every 2.2 RetryPeriods at worst, once to
// see the last renewal and once to see the expiry.
const asWithALease = leaseDuration + retryPeriod*44/10

func TestOrLeaseReplacesAnIsolatedLeaderAsFastAsALease(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		leader, follower := c.startTwo()
		leader.isolate()
		if time.Sleep(leaseDuration); leader.work.Err() == nil {
			t.Error("the work goes on after the lease")
		}
		wait.Within(t, asWithALease-leaseDuration, "the follower leads", follower.leads)
	})
}

func TestOrLeaseReplacesALeaderThatVanishedInAnOutageSoonAfterItsEnd(t *testing.T) {
	for store, lose := range map[string]func(*pod){
		"Redis":      func(p *pod) { p.toRedis.Silence() },
		"API server": func(p *pod) { p.setFate(refuseAll) },
	} {
		t.Run(store, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c cluster) {
				leader, follower := c.startTwo()
				leader.isolate()
				lose(follower)
				time.Sleep(2 * leaseDuration)
				if follower.leads() {
					t.Fatal("a term has begun without a proof")
				}
				follower.setFate(nil)
				follower.toRedis.Mend()
				wait.Within(t, asWithALease, "the follower leads", follower.leads)
			})
		})
	}
}

func TestOrLeaseHandsOverAtOnceAfterRedisHasRestartedEmpty(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		leader, follower := c.startTwo()
		for _, server := range c.redis.WithID("e2") {
			server.FlushAll()
		}
		time.Sleep(3 * retryPeriod)
		leader.stop()
		wait.Within(t, time.Second/2, "the follower leads", follower.leads)
	})
}

func TestOrLeaseRenewsOneStoreOnTimeWhileTheOtherHangs(t *testing.T) {
	const limit = retryPeriod + time.Second/10
	inCluster(t, func(t *testing.T, c cluster) {
		leader := c.start("leader")
		leader.toRedis.Silence()
		for range 5 {
			last := c.lease().ResourceVersion
			wait.Within(t, limit, "the Lease is renewed", func() bool { return c.lease().ResourceVersion != last })
		}
		leader.toRedis.Mend()
		time.Sleep(leaseDuration)

		leader.setFate(func(leaseserver.Request) leaseserver.Fate { return leaseserver.Fate{AnswerDelay: leaseDuration} })
		reader := c.redis.Manager(t)
		for range 20 {
			time.Sleep(time.Second)
			if ttl, err := reader.TTL(t.Context(), "{ns/name}:lease"); err != nil || ttl < leaseDuration-limit {
				t.Fatalf("the TTL in Redis is %v: %v", ttl, err)
			}
		}
		leader.setFate(nil)
		time.Sleep(2 * leaseDuration)
	})
}

func TestOrLeaseHandsOverToAHigherPriorityAfterOneLease(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		c.startTwo()
		preferred := c.start("preferred", func(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.Priority = 1 })
		wait.Within(t, leaseDuration+2*retryPeriod, "the preferred replica leads", preferred.leads)
	})
}
