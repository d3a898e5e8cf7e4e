//go:build envtest

package envtest

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// plainElector is client-go's LeaderElector on a lock with OrLease.
type plainElector struct {
	lock  *resourcelock.Lock
	began chan context.Context
	stop  func() // returns when Run has
}

func (w *world) startPlain(id string, fastHandover bool) plainElector {
	w.t.Helper()
	clientset, err := kubernetes.NewForConfig(apiServer.Config)
	checkRefused(w.t, err, "")
	lock, err := resourcelock.New(resourcelock.Config{
		Manager: w.manager(), Namespace: w.namespace, Name: electionName, Identity: id, QuorumFencing: true, FastHandover: fastHandover,
		OrLease: &resourcelock.Lease{Client: clientset.CoordinationV1()},
	})
	checkRefused(w.t, err, "")
	began := make(chan context.Context, 1)
	elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: lock, ReleaseOnCancel: true,
		LeaseDuration: w.durations.Lease, RenewDeadline: w.durations.Renew, RetryPeriod: w.durations.Retry,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { began <- ctx },
			OnStoppedLeading: func() {},
		},
	})
	checkRefused(w.t, err, "")
	ctx, cancel := lock.Context(context.Background())
	var running sync.WaitGroup
	running.Go(func() { elector.Run(ctx) })
	stop := func() {
		cancel()
		running.Wait()
	}
	w.t.Cleanup(stop)
	return plainElector{lock, began, stop}
}

// term waits for the term of e, and returns its context and epoch.
func (e plainElector) term(t *testing.T) (context.Context, uint64) {
	t.Helper()
	wait.For(t, e.lock.Identity()+" leads", func() bool { return len(e.began) > 0 })
	ctx := <-e.began
	epoch, _ := election.EpochFrom(ctx)
	return ctx, epoch
}

func TestOrLeaseWorksWithPlainClientGo(t *testing.T) {
	t.Parallel()
	inBoth(t, brisk, func(t *testing.T, w *world) {
		a := w.startPlain("a", true)
		work, first := a.term(t)
		b := w.startPlain("b", false)
		for _, s := range w.quorum() {
			s.Kill()
		}
		time.Sleep(brisk.longOutage())
		for _, s := range w.quorum() {
			s.RestartEmpty()
		}
		wait.For(t, "the lease is back in Redis", func() bool {
			h, held, _ := w.leases.Holder(t.Context(), w.leaseKey())
			return held && h.FencingToken == first
		})
		if work.Err() != nil || a.lock.Epoch() != first || len(b.began) > 0 {
			t.Fatalf("the term has ended (%v), or another has begun", context.Cause(work))
		}

		a.stop()
		if _, second := b.term(t); first == 0 || second <= first || w.leaseHolder() != "b" {
			t.Errorf("the epochs are %d and %d, and the Lease names %q", first, second, w.leaseHolder())
		}
	})
}

func TestOrLeaseStopsWhenTheLeaseNamesAnotherHolder(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	work, _ := w.startPlain("a", true).term(t)
	other := "another"
	wait.For(t, "the Lease is overwritten", func() bool {
		lease := w.lease()
		lease.Spec.HolderIdentity = &other
		return w.api.Update(t.Context(), lease) == nil
	})
	wait.For(t, "the work ends", func() bool { return work.Err() != nil })
	if cause := context.Cause(work); !errors.Is(cause, election.ErrLost) || w.leaseHolder() != other {
		t.Errorf("the work ends with %v, and the Lease names %q", cause, w.leaseHolder())
	}
}

func TestOrLeaseKeepsItsTermWhenRedisNamesALaterHolder(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	work, _ := w.startPlain("a", true).term(t)
	const later = `0123456789012345678901234567890123456789:7:{"holderIdentity":"another"}`
	checkRefused(t, w.redis[0].Client().Set(t.Context(), w.leaseKey(), later, time.Hour).Err(), "")
	time.Sleep(brisk.longOutage())
	if stated := w.statedDuration(); work.Err() != nil || stated != brisk.Lease {
		t.Errorf("the work ends with %v, and the Lease states %v", context.Cause(work), stated)
	}
}
