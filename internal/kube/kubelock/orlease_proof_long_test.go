//go:build long || !race

package kubelock_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/record"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
)

func TestOrLeaseKnowsTheCopyAfterTheHolderIsRenamed(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a, b := c.start("a"), c.start("b")
		a.setFate(refuseAll)
		time.Sleep(5 * time.Second)
		renamed := c.lease()
		renamed.Spec.HolderIdentity = ptr.To("nobody")
		c.store(renamed)
		if wantNoSecondLeader(t, a, b); !b.leads() {
			t.Error("the leader that is cut off was not replaced")
		}
	})
}

// Without epochs, only the IDs tell the nodes apart.
func TestOrLeaseNeedsItsProofOnAMajorityOfTheLeadersNodes(t *testing.T) {
	noEpochs := func(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.QuorumFencing = false }
	for name, row := range map[string]struct {
		from, to   int // The leader has the nodes 0, 1 and 2.
		isReplaced bool
	}{
		"one common node of three": {2, 5, false},
		"that node alone":          {2, 3, false},
		"two common nodes":         {1, 4, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all := redisnodes.Start(t, 5)
				for i := range all {
					all[i : i+1].WithID(fmt.Sprint("e", i))
				}
				c := newCluster(t, all[:3])
				a := c.start("a", noEpochs)
				c.redis = all[row.from:row.to]
				b := c.start("b", noEpochs)
				time.Sleep(retryPeriod)
				a.setFate(refuseAll)
				if !row.isReplaced {
					a.toRedis[2:].Silence()
				}
				if wantNoSecondLeader(t, a, b); b.leads() != row.isReplaced {
					t.Errorf("the follower leads: %t", b.leads())
				}
			})
		})
	}
}

func TestFollowerThatPaysThePriceSaysWhyAndHowToEndIt(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		events := record.NewFakeRecorder(10)
		a, b := c.start("a"), c.start("b", func(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.EventRecorder = events })
		a.setFate(refuseAll)
		a.toRedis.Each((*bubble.Link).Cut)
		time.Sleep(10 * time.Second)
		c.redis.WithID("e2")
		time.Sleep(80 * time.Second)

		lines := b.linesWith("Waiting for a leader")
		if len(lines) != 2 || len(events.Events) != 1 {
			t.Fatalf("there are %d events, and the log has %q", len(events.Events), b.linesWith(""))
		}
		event := <-events.Events
		for _, want := range []string{"Redis has restarted", "1m45s", "kubectl patch lease -n ns name"} {
			if !strings.Contains(lines[0], want) || !strings.Contains(event, want) {
				t.Errorf("%q is missing in %s or in %s", want, lines[0], event)
			}
		}
		patched := c.lease()
		patched.Spec.HolderIdentity = nil
		c.store(patched)
		if time.Sleep(2 * retryPeriod); !b.leads() {
			t.Error("the remedy does not end the wait")
		}
	})
}

func TestOutageOfRedisIsLoggedOnceAMinute(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a, b := c.start("a"), c.start("b")
		a.toRedis.Each((*bubble.Link).Cut)
		b.toRedis.Each((*bubble.Link).Cut)
		time.Sleep(150 * time.Second)
		a.toRedis.Mend()
		b.toRedis.Mend()
		time.Sleep(leaseDuration)
		for p, want := range map[*pod][]string{
			a: {"Acquired", "Redis cannot be used; the leader stays", "still cannot", "still cannot", "can be used again"},
			b: {"Following the leader", "Redis cannot be used", "still cannot", "still cannot", "can be used again"},
		} {
			if got := p.linesWith(""); !slices.EqualFunc(got, want, strings.Contains) {
				t.Errorf("the log of %s has %q", p.name, got)
			}
		}
	})
}
