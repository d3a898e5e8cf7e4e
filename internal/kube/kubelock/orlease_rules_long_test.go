//go:build long || !race

package kubelock_test

import (
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
)

// The delay protects a leader of another cluster, whose copy was there before the flush.
func TestOrLeaseLeavesTheLockDelayThatItsCopyHasSkipped(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a, b := c.start("a"), c.start("b")
		a.setFate(refuseAll)
		b.setFate(refuseAll) // so that it does not ask a to step down
		time.Sleep(2 * leaseDuration)
		a.toRedis.Silence()
		c.redis.DeleteLease()

		other := newCluster(t, c.redis).start("other")
		other.stop()
		b.setFate(nil)
		for range 20 {
			if time.Sleep(time.Second); a.leads() && b.leads() {
				t.Fatal("two lead")
			}
		}
		if !b.leads() {
			t.Error("the follower does not lead")
		}
	})
}

// A free key shows nothing if the leader has another one.
func TestOrLeaseTakesNoProofFromAnotherNameOrDatabase(t *testing.T) {
	renamed := func(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) {
		cfg.OrLease.Name, cfg.Name = cfg.Name, "renamed"
	}
	for name, startFollower := range map[string]func(cluster) *pod{
		"name": func(c cluster) *pod {
			for _, m := range c.redis {
				_ = m.Set("{ns/renamed}:epoch", "100")
			}
			return c.start("b", renamed)
		},
		"database": func(c cluster) *pod {
			c.redis = redisnodes.Start(c.t, len(c.redis)).WithID("e1")
			return c.start("b")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c cluster) {
				a, b := c.start("a"), startFollower(c)
				a.setFate(refuseAll)
				time.Sleep(4 * leaseDuration)
				if !a.leads() || b.leads() {
					t.Errorf("a leads: %t, b leads: %t", a.leads(), b.leads())
				}
			})
		})
	}
}
