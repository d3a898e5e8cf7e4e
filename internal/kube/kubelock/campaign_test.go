package kubelock_test

import (
	"slices"
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
)

// startAsManager runs an elector as redlockctrl does.
func (c cluster) startAsManager(name string, opts ...option) *pod {
	p, elector := c.newPod(name, append(opts, withLeaseDuration)...)
	p.setFate(func(leaseserver.Request) leaseserver.Fate { return leaseserver.Fate{AnswerDelay: 5 * time.Millisecond} })
	elector.Lock = p.lock.Campaign(nil)
	p.run(c.t, elector)
	return p
}

func withLeaseDuration(cfg *kubelock.Config, elector *leaderelection.LeaderElectionConfig) {
	cfg.LeaseDuration = elector.LeaseDuration
}

func withoutLease(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.OrLease = nil }

// Each follower is young, has just seen a new leader, or has just lost a race for the lease.
func TestElectorOfAManagerMissesNoRelease(t *testing.T) {
	for name, opts := range map[string][]option{"Redis alone": {withoutLease}, "OrLease": nil} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c cluster) {
				leader := c.startAsManager("first", opts...)
				time.Sleep(time.Second)
				var followers []*pod
				for _, name := range []string{"a", "b", "c"} {
					followers = append(followers, c.startAsManager(name, opts...))
				}
				for len(followers) > 0 {
					time.Sleep(time.Second)
					leader.stop()
					time.Sleep(100 * time.Millisecond)
					i := slices.IndexFunc(followers, (*pod).leads)
					if i < 0 {
						t.Fatalf("nobody follows %s", leader.name)
					}
					leader = followers[i]
					if followers = slices.Delete(followers, i, i+1); slices.ContainsFunc(followers, (*pod).leads) {
						t.Fatal("two lead")
					}
				}
			})
		})
	}
}

func TestGetOfAUserDoesNotWaitBesideAManager(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		c.startAsManager("leader")
		time.Sleep(time.Second)
		follower, begin := c.startAsManager("follower"), time.Now()
		for range 3 {
			r, _, err := follower.lock.Get(t.Context())
			if err != nil || r.HolderIdentity != "leader" || time.Since(begin) > 100*time.Millisecond {
				t.Errorf("Get returns %+v, %v after %v", r, err, time.Since(begin))
			}
		}
	})
}

func TestFollowerThatHasLostARaceLogsNoErrorWhenItStops(t *testing.T) {
	for name, opts := range map[string][]option{"Redis alone": {withoutLease}, "OrLease": nil} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c cluster) {
				leader := c.startAsManager("first", opts...)
				time.Sleep(time.Second)
				followers := []*pod{c.startAsManager("a", opts...), c.startAsManager("b", opts...)}
				for _, p := range followers { // Both see the vacancy before either has tried.
					p.toRedis.Each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 20*time.Millisecond) })
				}
				time.Sleep(time.Second)
				leader.stop()
				time.Sleep(5 * time.Second)
				if followers[0].leads() == followers[1].leads() {
					t.Fatal("there is not exactly one leader")
				}
				for _, p := range slices.DeleteFunc(followers, (*pod).leads) {
					p.stop()
					<-p.done
					if len(p.electorErrors) > 0 {
						t.Errorf("the log has %q", p.electorErrors)
					}
				}
			})
		})
	}
}
