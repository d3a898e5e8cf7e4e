package kubelock_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
)

// test/sim/orlease has the outages. These tests are about what else works with OrLease.

func TestOrLeaseMarksTheLeaseOnlyWhileItLivesOnRedis(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a := c.start("a", func(cfg *kubelock.Config, lec *leaderelection.LeaderElectionConfig) {
			cfg.MaxAPIOutage, lec.ReleaseOnCancel = time.Minute, false
		})
		for _, step := range []struct {
			name string
			do   func()
			want time.Duration
		}{
			{"the start", func() {}, time.Minute},
			{"the loss of Redis", a.toRedis.Silence, leaseDuration},
			{"the return of Redis", a.toRedis.Mend, time.Minute},
		} {
			step.do()
			time.Sleep(2*retryPeriod + 10*time.Millisecond)
			if got := c.statedDuration(); got != step.want {
				t.Errorf("after %s the Lease states %v, want %v", step.name, got, step.want)
			}
		}
		left := time.Until(c.lease().Spec.RenewTime.Add(leaseDuration))
		a.stop()
		<-a.done
		if got := c.statedDuration(); got < left || got > left+time.Second {
			t.Errorf("after a stop without a release the Lease states %v, and %v are left of the last renewal", got, left)
		}
	})
}

func TestOrLeaseLivesOnItsLeaseAloneIfRedisHasNoID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, redisnodes.Start(t, 1))
		a := c.start("a")
		if stated := c.statedDuration(); stated != leaseDuration || !c.redis.HasLease() || len(a.linesWith("its ID")) != 1 {
			t.Errorf("the Lease states %v, and the log has %q", stated, a.linesWith(""))
		}
		a.setFate(refuseAll)
		time.Sleep(leaseDuration)
		if cause := context.Cause(a.work); !errors.Is(cause, election.ErrLost) {
			t.Errorf("the work ends with %v", cause)
		}
	})
}

// That is what package fenced does when an object has a higher epoch.
func TestOrLeaseIsSupersededAlsoWithoutRedis(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a, b := c.start("a"), c.start("b")
		a.toRedis.Silence()
		b.toRedis.Silence()
		if err := candidate.From(a.work).Lease.Supersede(t.Context(), 1000); err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * retryPeriod)
		if a.leads() || b.lock.Epoch() != 1001 {
			t.Errorf("the epochs are %d and %d", a.lock.Epoch(), b.lock.Epoch())
		}
	})
}

func TestOrLeaseNeedsRedisAfterATermThatBeganWithBothStores(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		c.store(&coordinationv1.Lease{
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{kubelease.EpochAnnotation: "7"}},
			Spec:       coordinationv1.LeaseSpec{HolderIdentity: ptr.To("")}, // by a follower that has not got Redis
		})
		old := c.redis.Manager(t).NewLock("{ns/name}:lease", redlock.WithAutoRenew(retryPeriod))
		if err := old.TryLock(t.Context()); err != nil {
			t.Fatal(err)
		}
		a := c.start("a")
		time.Sleep(3 * leaseDuration)
		if a.leads() {
			t.Fatal("a term has begun while the last leader lives on Redis")
		}
		if err := old.Unlock(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * retryPeriod)
		if epoch := a.lock.Epoch(); epoch != 8 {
			t.Errorf("the epoch is %d, want 8", epoch)
		}
	})
}

func TestGetOfAUserDoesNotWaitWithOrLease(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		c.start("a")
		b := c.start("b")
		time.Sleep(3 * retryPeriod)
		begin := time.Now()
		for _, ctx := range []context.Context{t.Context(), context.Background(), context.Background()} {
			if r, _, err := b.lock.Get(ctx); err != nil || r.HolderIdentity != "a" || time.Since(begin) > 0 {
				t.Errorf("Get returns %+v, %v after %v", r, err, time.Since(begin))
			}
		}
	})
}

func TestRenewalThatNoStoreConfirmsEndsWithTheErrorOfItsContext(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		leader := c.start("leader")
		leader.setFate(refuseAll)
		leader.toRedis.Each((*bubble.Link).Cut)
		err := leader.lock.Update(t.Context(), rl.LeaderElectionRecord{HolderIdentity: "leader"})
		if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, redlock.ErrInconclusive) {
			t.Errorf("the error is %v", err)
		}
	})
}
