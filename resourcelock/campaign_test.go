package resourcelock_test

import (
	"slices"
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// startAsManager runs an elector as redlockctrl does. Without api, Redis alone elects.
func startAsManager(t *testing.T, s servers, api *leaseserver.Server, name string) *candidate {
	forwarder := new(opsLock)
	c := newCandidate(t, s.manager(t), name, fast, func(cfg *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) {
		if lec.Lock = forwarder; api != nil {
			slow := func(leaseserver.Request) leaseserver.Fate { return leaseserver.Fate{AnswerDelay: 5 * time.Millisecond} }
			cfg.OrLease = &resourcelock.Lease{Client: &leaseserver.Client{Server: api, Fate: slow}}
		}
	})
	forwarder.Interface = (*kubelock.Lock)(c.lock).Campaign(nil)
	return c.run(t)
}

// Each follower is young, has just seen a new leader, or has just lost a race for the lease.
func TestElectorOfAManagerMissesNoRelease(t *testing.T) {
	for name, newAPI := range map[string]func() *leaseserver.Server{
		"Redis alone": func() *leaseserver.Server { return nil },
		"OrLease":     func() *leaseserver.Server { return new(leaseserver.Server) },
	} {
		t.Run(name, func(t *testing.T) {
			inBoth(t, func(t *testing.T, s servers) {
				api := newAPI()
				leader := startAsManager(t, s.withIDs(), api, "first")
				time.Sleep(time.Second)
				var followers []*candidate
				for _, name := range []string{"a", "b", "c"} {
					followers = append(followers, startAsManager(t, s, api, name))
				}
				for len(followers) > 0 {
					time.Sleep(time.Second)
					leader.stop()
					time.Sleep(100 * time.Millisecond)
					leader = theLeader(t, followers...)
					followers = slices.DeleteFunc(followers, func(c *candidate) bool { return c == leader })
				}
			})
		})
	}
}

func TestGetOfAUserDoesNotWaitBesideAManager(t *testing.T) {
	inBoth(t, func(t *testing.T, s servers) {
		api := new(leaseserver.Server)
		startAsManager(t, s, api, "leader")
		time.Sleep(time.Second)
		follower, begin := startAsManager(t, s, api, "follower"), time.Now()
		for range 3 {
			if r := get(t, follower.lock); r.HolderIdentity != "leader" || time.Since(begin) > 100*time.Millisecond {
				t.Errorf("Get returns %+v after %v", r, time.Since(begin))
			}
		}
	})
}
