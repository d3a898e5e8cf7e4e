//go:build long || !race

package kubelock_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/redlock"
)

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
