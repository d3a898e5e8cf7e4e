package kubelock_test

import (
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func withAndLease(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) {
	cfg.AndLease, cfg.OrLease = cfg.OrLease, nil
}

func TestAndLeaseHandsOverAtOnceAfterAPollBetweenTheTwoReleases(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		leader := c.start("a", withAndLease)
		follower := c.start("b", withAndLease)
		time.Sleep(leaseDuration + retryPeriod/4)
		if !leader.leads() {
			t.Fatal("a does not lead")
		}
		for _, link := range leader.toRedis {
			link.Hold(bubble.ToServer)
		}
		leader.stop()
		time.Sleep(retryPeriod)
		if follower.leads() {
			t.Fatal("b leads before Redis is released")
		}
		for _, link := range leader.toRedis {
			link.Release(bubble.ToServer)
		}
		time.Sleep(50 * time.Millisecond)
		if !follower.leads() {
			t.Error("the release in Redis has not woken b")
		}
	})
}
