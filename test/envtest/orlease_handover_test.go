//go:build envtest

package envtest

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// These are the ways in which a term with OrLease begins and ends.

// checkLeaseShows checks what kubectl get lease shows of the leader.
func (w *world) checkLeaseShows(leader pod) {
	w.t.Helper()
	lease := w.lease()
	holder, epoch := ptr.Deref(lease.Spec.HolderIdentity, ""), lease.Annotations[kubelease.EpochAnnotation]
	if holder != leader.id || epoch != strconv.FormatUint(leader.epoch(), 10) {
		w.t.Errorf("the Lease has %q with epoch %s, and %q leads with %d", holder, epoch, leader.id, leader.epoch())
	}
}

// No process that has seen the first epoch is left, and nothing tells the next leader that Redis is volatile.
func TestOrLeaseEpochsGrowWhenRedisForgetsAndTheLeaderDies(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	leader := w.startLinked()
	w.awaitBothStores(leader.pod)
	w.redis[0].Kill()
	wait.For(t, "the mark is removed", func() bool { return w.statedDuration() == brisk.Lease })
	leader.crash()
	w.redis[0].RestartEmpty()
	next := w.startLinked()
	w.checkReplaced(next)
}

func TestOrLeaseMovesTheLeadToTheHighestPriority(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	leader, follower := w.startTwo()
	preferred := w.startLinked(func(p *plan) { p.Operator.Priority = 1 })
	w.checkReplaced(preferred)
	preferred.awaitMetric(fmt.Sprintf(`redlock_leader_election_released_epoch{name="%s/%s"} %d`, w.namespace, electionName, leader.epoch()))
	if follower.has("returned") {
		t.Error("the other follower has exited")
	}
}

func TestReplicaThatCouldNotLeadNeverTakesTheLease(t *testing.T) {
	t.Parallel()
	for _, by := range []lockKind{byBoth, byEither} {
		t.Run(string(by), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, 1, brisk)
			fullRedis := redistest.Start(t, redistest.WithArgs("--maxmemory", "1"))
			unable := []pod{w.startPod(by, func(p *plan) { p.Operator.FloorHangs = true })}
			if by == byBoth {
				unable = append(unable, w.startPod(by, onRedis(fullRedis.Addr())))
			}
			for _, p := range unable {
				p.await("warm")
			}
			time.Sleep(brisk.Lease)
			if w.lease().UID != "" || slices.ContainsFunc(unable, pod.isReady) {
				t.Errorf("a replica that could not lead is ready, or has written the Lease: %+v", w.lease().Spec)
			}
		})
	}
}
