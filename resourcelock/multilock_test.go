//lint:file-ignore SA1019 MultiLock is the way to move from one lock to another without two leaders

package resourcelock_test

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// move is a migration of an election from a single Redis server to three.
type move struct{ old, new servers }

func newMove(t *testing.T) move { return move{redisnodes.Start(t, 1), redisnodes.Start(t, 3)} }

func lockAt(t *testing.T, s servers, identity string) *resourcelock.Lock {
	t.Helper()
	l, err := resourcelock.New(resourcelock.Config{Manager: s.Manager(t), Namespace: "ns", Name: "name", Identity: identity, QuorumFencing: true})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// both returns an option for a candidate that needs both leases.
func (m move) both(t *testing.T, identity string) option {
	return over(&rl.MultiLock{Primary: lockAt(t, m.old, identity), Secondary: lockAt(t, m.new, identity)})
}

func over(lock rl.Interface) option {
	return func(_ *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) { lec.Lock = lock }
}

func (m move) candidate(t *testing.T, name string, o option) *candidate {
	return newCandidate(t, m.old.Manager(t), name, o) // its own lock is not used
}

func TestMultiLockHoldsBothLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMove(t)
		a := m.candidate(t, "a", m.both(t, "a")).run(t)
		time.Sleep(time.Second)
		b := m.candidate(t, "b", m.both(t, "b")).run(t)
		time.Sleep(leaseDuration)
		if theLeader(t, a, b) != a || b.elector.GetLeader() != "a" || !m.old.HasLease() || !m.new.HasLease() {
			t.Fatalf("b sees %q; leases: %v and %v", b.elector.GetLeader(), m.old.HasLease(), m.new.HasLease())
		}
		a.stop()
		<-a.done
		time.Sleep(3 * retryPeriod)
		if !b.elector.IsLeader() || a.stops() != 1 {
			t.Fatalf("b leads: %v; a stopped %d times", b.elector.IsLeader(), a.stops())
		}
		time.Sleep(time.Minute)
		if len(b.epochs()) != 1 || b.stops() != 0 {
			t.Fatalf("b started %d times and stopped %d times", len(b.epochs()), b.stops())
		}
	})
}

// MultiLock writes the identity of its primary lock into both records.
func TestMultiLockAcceptsTwoIdentities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMove(t)
		both := &rl.MultiLock{Primary: lockAt(t, m.old, "a"), Secondary: lockAt(t, m.new, "another")}
		a := m.candidate(t, "a", over(both)).run(t)
		time.Sleep(leaseDuration)
		if r := get(t, both); !a.elector.IsLeader() || r.HolderIdentity != "a" {
			t.Errorf("leads: %v; MultiLock says %q", a.elector.IsLeader(), r.HolderIdentity)
		}
	})
}
