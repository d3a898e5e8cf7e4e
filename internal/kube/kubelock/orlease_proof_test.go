package kubelock_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
)

// A proof counts only where the copy really was, and only for that term. test/envtest has the cases with real replication.

// wantNoSecondLeader watches two Pods for three LeaseDurations.
func wantNoSecondLeader(t *testing.T, a, b *pod) {
	t.Helper()
	for range 3 * leaseDuration / time.Second {
		if time.Sleep(time.Second); a.leads() && b.leads() {
			t.Fatal("two lead")
		}
	}
	if !a.leads() && !b.leads() {
		t.Error("nobody leads")
	}
}

func TestOrLeaseTakesNoProofFromAServerWithTheSameHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, redisnodes.Start(t, 1).WithInfo("master_replid:e1", "run_id:f1"))
		a, replica := c.start("a"), redisnodes.Start(t, 1).WithInfo("master_replid:e1", "run_id:f2")
		for _, key := range []string{"{ns/name}:epoch", "{ns/name}:term"} {
			value, _ := c.redis[0].Get(key)
			_ = replica[0].Set(key, value)
		}
		c.redis = replica
		b := c.start("b")
		a.setFate(refuseAll)
		wantNoSecondLeader(t, a, b)
	})
}

func TestOrLeaseTakesNoProofFromACopyWithDamagedMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, redisnodes.Start(t, 1).WithID("e1"))
		a, b := c.start("a"), c.start("b")
		a.setFate(refuseAll)
		value, _ := c.redis[0].Get("{ns/name}:lease")
		_ = c.redis[0].Set("{ns/name}:lease", value[:50])
		wantNoSecondLeader(t, a, b)
	})
}

func TestOrLeaseMarksNoReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, redisnodes.Start(t, 1).WithInfo("role:slave", "run_id:f1"))
		if a := c.start("a"); c.statedDuration() != leaseDuration || len(a.linesWith("is a replica")) != 1 {
			t.Errorf("the Lease states %v, and the log has %q", c.statedDuration(), a.linesWith(""))
		}
	})
}
