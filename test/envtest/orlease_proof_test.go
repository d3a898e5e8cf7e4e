//go:build envtest

package envtest

import (
	"net"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// A proof counts only where the copy really was, and a leader keeps its mark only while a follower could get that proof.

// replicate makes one server a replica of the other, and waits until it has the data.
func replicate(t *testing.T, from, to *redistest.Server) {
	t.Helper()
	ctx := t.Context()
	host, port, _ := net.SplitHostPort(from.Addr())
	checkRefused(t, from.Client().ConfigSet(ctx, "repl-diskless-sync-delay", "0").Err(), "")
	checkRefused(t, to.Client().Do(ctx, "REPLICAOF", host, port).Err(), "")
	wait.For(t, "the replica has the data", func() bool {
		return strings.Contains(to.Client().Info(ctx, "replication").Val(), "master_link_status:up")
	})
}

// awaitWarning waits until a follower has explained its wait in an event, which it does when a proof is overdue.
func (w *world) awaitWarning(reason string) {
	w.t.Helper()
	wait.For(w.t, "an event says "+reason, func() bool {
		var events corev1.EventList
		about := client.MatchingFields{"reason": "WaitingForLeader", "involvedObject.name": electionName}
		err := w.api.List(w.t.Context(), &events, client.InNamespace(w.namespace), about)
		return err == nil && len(events.Items) == 1 && strings.Contains(events.Items[0].Message, reason)
	})
}

func (w *world) patchHolder(value string) {
	w.t.Helper()
	patch := client.RawPatch(types.StrategicMergePatchType, []byte(`{"spec":{"holderIdentity":`+value+`}}`))
	checkRefused(w.t, w.api.Patch(w.t.Context(), w.lease(), patch), "")
}

func TestOrLeaseTakesNoProofFromAWritableReplica(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	replica := redistest.Start(t, redistest.WithArgs("--replica-read-only", "no"))
	replicate(t, w.redis[0], replica)
	leader := w.startLinked()
	w.awaitBothStores(leader.pod)
	follower := w.startLinked(onRedis(replica.Addr()))
	follower.awaitReady()

	leader.toAPI.Refuse()
	host, port, _ := net.SplitHostPort(reservePort(t))
	checkRefused(t, replica.Client().Do(t.Context(), "REPLICAOF", host, port).Err(), "")
	w.awaitWarning("is a replica")
	time.Sleep(3 * brisk.Retry)
	leader.toAPI.Accept()
	w.checkSameTerm(leader, follower)
}

func TestOrLeaseTakesNoProofFromOtherNodesOfRedlock(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, brisk)
	on := func(a, b, c *redistest.Server) func(*plan) {
		return func(p *plan) { p.Redis = []string{a.Addr(), b.Addr(), c.Addr()} }
	}
	leader := w.startLinked(on(w.redis[0], w.redis[1], w.redis[2]))
	w.awaitBothStores(leader.pod)
	follower := w.startLinked(on(w.redis[2], redistest.Start(t), redistest.Start(t)))
	follower.awaitReady()

	leader.toAPI.Refuse()
	w.awaitWarning("another server")
	time.Sleep(3 * brisk.Retry)
	leader.crash()
	w.patchHolder("null") // This is the remedy that the event names.
	w.awaitTakeover(follower)
	w.checkTerms()
}

func TestOrLeaseKeepsItsTermWhenRedisGetsItsFirstReplicaDuringAnOutage(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	leader, follower := w.startTwo()
	w.awaitBothStores(leader.pod)
	follower.toAPI.Refuse()
	leader.toAPI.Refuse()
	replicate(t, w.redis[0], redistest.Start(t))
	time.Sleep(brisk.longOutage())
	leader.toAPI.Accept()
	follower.toAPI.Accept()
	w.checkSameTerm(leader, follower)
}

func TestOrLeaseRemovesItsMarkWhenRedisIsFull(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	leader, follower := w.startTwo()
	w.awaitBothStores(leader.pod)
	checkRefused(t, w.redis[0].Client().ConfigSet(t.Context(), "maxmemory", "1").Err(), "")
	wait.For(t, "the mark is removed", func() bool { return w.statedDuration() == brisk.Lease })
	leader.crash()
	w.awaitTakeover(follower)
	if !hasLine(leader.Log(), "Redis cannot be used", "OOM") {
		t.Error("the log does not say that Redis is full")
	}
}

func TestOrLeaseNamesMaxAPIOutageAtItsStartAndItsExit(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	leader := w.startLinked(func(p *plan) { p.Operator.MaxAPIOutage = 12 * time.Second })
	wait.For(t, "the Lease is marked", func() bool { return w.statedDuration() == 12*time.Second })
	time.Sleep(brisk.Retry) // The leader gets the answer to that write.
	leader.toAPI.Refuse()
	if exit := leader.awaitExit().Error; !hasLine(exit, "the API server has confirmed no write", "MaxAPIOutage, 12s") {
		t.Errorf("the leader ends with %q", exit)
	}
	log := leader.Log()
	if !hasLine(log, `maxAPIOutage="12s"`, "proofOfDeath=") || strings.Contains(log, "too few nodes") || strings.Contains(log, "CanWork") {
		t.Error("the log lacks its first line, or blames Redis or CanWork")
	}
}
