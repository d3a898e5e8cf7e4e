package kubelock_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
)

// These rules matter only in orders of events that random faults rarely produce.

func (p *pod) wantLost(t *testing.T) {
	t.Helper()
	synctest.Wait() // A renewal may be due at this very moment.
	if cause := context.Cause(p.work); !errors.Is(cause, election.ErrLost) {
		t.Errorf("the work of %s ends with %v", p.name, cause)
	}
}

// The new server has the copy, as a replica would. Followers that still reach the marked one see it expire there.
func TestOrLeaseLivesOnNoOtherServerThanTheMarkedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, redisnodes.Start(t, 1).WithID("e1"))
		a := c.start("a")
		a.setFate(refuseAll)
		time.Sleep(2 * leaseDuration)
		if !a.leads() {
			t.Fatal("the leader does not live on Redis")
		}
		c.redis.WithID("e2")
		time.Sleep(retryPeriod)
		a.wantLost(t)
	})
}

// cutOffAtRemoval is a client that loses the answer to the removal of a mark, and to every request after it.
type cutOffAtRemoval struct {
	coordinationv1client.LeaseInterface
	wasMarked, isCutOff atomic.Bool
}

func (c *cutOffAtRemoval) Leases(string) coordinationv1client.LeaseInterface { return c }

func (c *cutOffAtRemoval) Update(ctx context.Context, lease *coordinationv1.Lease, o metav1.UpdateOptions) (*coordinationv1.Lease, error) {
	if c.isCutOff.Load() {
		return nil, errRefused
	}
	stored, err := c.LeaseInterface.Update(ctx, lease, o)
	isMarked := time.Duration(*lease.Spec.LeaseDurationSeconds)*time.Second > leaseDuration
	if c.wasMarked.Swap(isMarked) && !isMarked {
		c.isCutOff.Store(true)
		return nil, errRefused
	}
	return stored, err
}

func TestOrLeaseGivesUpItsMarkBeforeItRemovesIt(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		client := new(cutOffAtRemoval)
		a := c.start("a", func(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) {
			client.LeaseInterface, cfg.OrLease.Client = cfg.OrLease.Client.Leases("ns"), client
		})
		b := c.start("b")
		a.toRedis.Each(func(l *bubble.Link) { l.Hold(bubble.Both) })
		time.Sleep(2*retryPeriod + time.Second)
		a.toRedis.Each(func(l *bubble.Link) { l.Release(bubble.Both) }) // in time for its copy
		time.Sleep(leaseDuration + 2*retryPeriod)
		if a.wantLost(t); !client.isCutOff.Load() || !b.leads() {
			t.Error("the mark was not removed, or the follower does not lead")
		}
	})
}

func TestOrLeaseEndsAfterALaterHolderHasReleasedTheLease(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a := c.start("a")
		released := c.lease()
		released.Spec.HolderIdentity, released.Spec.AcquireTime = ptr.To(""), ptr.To(metav1.NowMicro())
		c.store(released)
		time.Sleep(retryPeriod)
		a.wantLost(t)
	})
}
