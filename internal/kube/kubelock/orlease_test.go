package kubelock_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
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
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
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

func TestOrLeaseHasOneEntryAndItsAdvertisedValueAfterAnOutageOfRedis(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a, reader := c.start("a"), c.redis.Manager(t)
		if err := a.lock.Proclaim(t.Context(), "first"); err != nil {
			t.Fatal(err)
		}
		a.toRedis.Each((*bubble.Link).Cut)
		time.Sleep(2 * leaseDuration)
		if err := a.lock.Proclaim(t.Context(), "second"); !errors.Is(err, redlock.ErrInconclusive) || errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("without Redis, Proclaim returns %v", err)
		}
		a.toRedis.Mend()
		time.Sleep(leaseDuration)

		h, err := candidate.Read(t.Context(), reader, candidate.KeysOf("ns", "name"))
		if err != nil || h.Advertised != "second" || h.Epoch != a.lock.Epoch() || !a.leads() {
			t.Errorf("Redis has %+v, %v", h, err)
		}
		a.stop()
		<-a.done
		terms, err := election.History(t.Context(), reader, "ns", "name")
		if err != nil || len(terms) != 1 || terms[0].Epoch != h.Epoch || terms[0].Reason != redlock.EndReleased {
			t.Errorf("the history is %+v, %v", terms, err)
		}
	})
}

func TestOrLeaseKeepsNoEntryOfAProof(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a, b := c.start("a"), c.start("b")
		a.setFate(refuseAll)
		a.toRedis.Each((*bubble.Link).Cut)
		time.Sleep(leaseDuration + 2*retryPeriod)
		terms, err := election.History(t.Context(), c.redis.Manager(t), "ns", "name")
		if err != nil || !b.leads() || len(terms) != 2 || terms[0].Reason != redlock.EndExpired || terms[1].Epoch != terms[0].Epoch+1 {
			t.Errorf("the history is %+v, %v", terms, err)
		}
	})
}

// As with an admission webhook that is down.
func TestOrLeaseKeepsItsLeaderWhileAllWritesAreRefused(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a, b := c.start("a"), c.start("b")
		for _, p := range []*pod{a, b} {
			p.setFate(func(r leaseserver.Request) leaseserver.Fate {
				if r.Verb == leaseserver.Get {
					return leaseserver.Fate{}
				}
				return refuseAll(r)
			})
		}
		time.Sleep(4 * leaseDuration)
		if !a.leads() {
			t.Errorf("the term has ended: %v", context.Cause(a.work))
		}
	})
}

func TestOrLeaseHandsOverToTheSuccessorThatWasNamed(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a, b, slow := c.start("a"), c.start("b"), c.start("slow")
		slow.setFate(func(leaseserver.Request) leaseserver.Fate {
			return leaseserver.Fate{AnswerDelay: 100 * time.Millisecond}
		})
		time.Sleep(3 * retryPeriod)
		if err := c.redis.Manager(t).RequestHandover(t.Context(), "{ns/name}:lease", "slow"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * retryPeriod)
		if cause := context.Cause(a.work); !errors.Is(cause, election.ErrSteppedDown) || b.leads() || !slow.leads() {
			t.Errorf("the work ends with %v, and %q leads", cause, kubelease.Holder(c.lease()))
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

func TestOrLeaseNamesTheLeaderOfAnotherClusterOnceAMinute(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		other := newCluster(t, c.redis)
		first := other.start("first")
		a := c.start("a")
		time.Sleep(2 * retryPeriod)
		c.start("b", func(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.Priority = 1 })
		time.Sleep(4 * leaseDuration)
		if !first.leads() || !a.leads() {
			t.Fatalf("a term has ended: %v, %v", context.Cause(first.work), context.Cause(a.work))
		}
		lines := a.linesWith("Redis")
		if len(lines) != 2 || !strings.Contains(lines[0], "first") {
			t.Errorf("the log has %q", lines)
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

func TestHealthCheckRunsOncePerRetryPeriod(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		var checks atomic.Int32
		c.start("a", func(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) {
			cfg.RetryPeriod, cfg.HealthCheck = 10*time.Second, func(context.Context) error { checks.Add(1); return nil }
		})
		time.Sleep(time.Minute)
		if n := checks.Load(); n != 7 {
			t.Errorf("%d checks in 61 s", n)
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
