//go:build envtest

package envtest

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// These are the outages that a leader with OrLease lives through.

func TestOrLeaseKeepsItsTermWhileRedisIsAwayAndRestartsEmpty(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	leader, follower := w.startTwo(volatile)

	w.redis[0].Kill()
	w.awaitMissing(leader.pod, "redis", 1)
	w.awaitMissing(leader.pod, "lease", 0)
	w.awaitMissing(follower.pod, "redis", 0)
	time.Sleep(brisk.longOutage())
	w.redis[0].RestartEmpty()
	w.checkSameTerm(leader, follower)

	leader.terminate()
	w.checkReplaced(follower)
	leader.awaitExit()
	if strings.Contains(leader.Log(), "go-redis") {
		t.Error("go-redis repeats that Redis is away")
	}
	for _, line := range []string{`"Redis cannot be used; the leader stays while it has the Kubernetes Lease"`, `"Redis can be used again"`} {
		if !hasLine(leader.Log(), line, `store="redis"`) {
			t.Errorf("the log does not say %s of Redis", line)
		}
	}
}

func hasLine(log, message, value string) bool {
	for line := range strings.Lines(log) {
		if strings.Contains(line, message) && strings.Contains(line, value) {
			return true
		}
	}
	return false
}

// The replica has missed the last change of leader, so it brings back the lease of an earlier term.
func TestOrLeaseKeepsItsTermWhenRedisFailsOverToAStaleReplica(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	primary, replica := w.redis[0], redistest.Start(t)
	first, leader := w.startTwo()
	copyData(t, primary, replica)
	replica.Client().Persist(t.Context(), w.leaseKey()) // however long the next steps take
	first.terminate()
	w.checkReplaced(leader)
	follower := w.startLinked()
	follower.awaitReady()

	copyData(t, replica, primary) // the address of the primary now has the data of the replica
	if holder := w.holder(); holder.HolderIdentity != first.id {
		t.Fatalf("the failover has brought back the lease of %q", holder.HolderIdentity)
	}
	primary.Client().PExpire(t.Context(), w.leaseKey(), brisk.Lease)
	time.Sleep(brisk.longOutage())
	w.awaitBothStores(leader.pod)
	if terms := w.checkTerms(); terms != 2 || follower.has("returned") {
		t.Errorf("there were %d terms, or the follower has exited", terms)
	}
}

// copyData makes one server a replica of the other, and promotes it when it has the data.
func copyData(t *testing.T, from, to *redistest.Server) {
	t.Helper()
	replicate(t, from, to)
	checkRefused(t, to.Client().Do(t.Context(), "REPLICAOF", "NO", "ONE").Err(), "")
}

func TestOrLeaseKeepsItsTermWhenTheLeaseIsDeleted(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	leader, follower := w.startTwo()
	leader.toRedis.Refuse() // so that only the Lease keeps the follower out
	time.Sleep(brisk.longOutage())

	checkRefused(t, w.api.Delete(t.Context(), w.lease()), "")
	wait.For(t, "the Lease is back", func() bool { return w.leaseHolder() != "" })
	leader.toRedis.Accept()
	w.checkSameTerm(leader, follower)
	w.checkLeaseShows(leader.pod)
}
