//lint:file-ignore SA1019 MultiLock is the way to move from one lock to another without two leaders

package resourcelock_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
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

// The leader does not continue in another term.
func TestMultiLockStopsWhenItLosesOneLease(t *testing.T) {
	for _, primary := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := newMove(t)
			a := m.candidate(t, "a", m.both(t, "a")).run(t)
			time.Sleep(time.Second)
			if primary {
				m.old.DeleteLease()
			} else {
				m.new.DeleteLease()
			}
			start := time.Now()
			<-a.done
			if d := time.Since(start); d > renewDeadline+retryPeriod {
				t.Errorf("primary %v: a led on for %v", primary, d)
			}
			if len(a.epochs()) != 1 || a.stops() != 1 {
				t.Errorf("primary %v: started %d times, stopped %d times", primary, len(a.epochs()), a.stops())
			}
			a.run(t)
			time.Sleep(3 * leaseDuration) // MultiLock does not release the other lease: it expires
			if !a.elector.IsLeader() {
				t.Errorf("primary %v: it does not lead again", primary)
			}
		})
	}
}

// It has acquired the primary lease, and somebody else holds the secondary one. Later it can lead.
func TestMultiLockWithOneLeaseDoesNotLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMove(t)
		other := m.new.Manager(t).NewLock("{ns/name}:lease", redlock.WithExpiry(time.Hour))
		if err := other.TryLock(t.Context()); err != nil {
			t.Fatal(err)
		}
		primary := lockAt(t, m.old, "a")
		a := m.candidate(t, "a", over(&rl.MultiLock{Primary: primary, Secondary: lockAt(t, m.new, "a")}))
		// The other candidate was faster after MultiLock had read both leases.
		if err := primary.Create(t.Context(), recordOf(primary, leaseDuration)); err != nil {
			t.Fatal(err)
		}
		a.run(t)
		time.Sleep(2 * time.Minute)
		if len(a.epochs()) > 0 {
			t.Fatal("a leads without the secondary")
		}
		if err := other.Unlock(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2*leaseDuration + 3*retryPeriod)
		if !a.elector.IsLeader() || len(a.epochs()) != 1 {
			t.Errorf("a leads: %v, and started %d times", a.elector.IsLeader(), len(a.epochs()))
		}
	})
}

// It loses the primary lease, with which alone it did not lead, and later the one with which it leads.
func TestMultiLockStopsOnlyALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMove(t)
		other := m.new.Manager(t).NewLock("{ns/name}:lease", redlock.WithExpiry(time.Hour))
		if err := other.TryLock(t.Context()); err != nil {
			t.Fatal(err)
		}
		primary := lockAt(t, m.old, "a")
		a := m.candidate(t, "a", over(&rl.MultiLock{Primary: primary, Secondary: lockAt(t, m.new, "a")}))
		if err := primary.Create(t.Context(), recordOf(primary, leaseDuration)); err != nil {
			t.Fatal(err)
		}
		started := make(chan error, 1)
		go func() { started <- primary.Start(t.Context()) }()
		lost := primary.Lost()
		ctx, cancel := primary.Context(t.Context())
		defer cancel()
		a.runIn(t, ctx)
		<-lost
		again, cancel := primary.Context(t.Context())
		defer cancel()
		time.Sleep(time.Minute)
		if a.ended() || ctx.Err() != nil || again.Err() != nil || len(started) > 0 {
			t.Fatalf("a follower was stopped: %v; another Run would be: %v", context.Cause(ctx), context.Cause(again))
		}

		if err := other.Unlock(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2*leaseDuration + 3*retryPeriod)
		if !a.elector.IsLeader() {
			t.Fatal("a does not lead")
		}
		m.old.DeleteLease()
		<-a.done
		if err := context.Cause(ctx); !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("the cause is %v", err)
		}
		if err := <-started; !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("Start returned %v", err)
		}
	})
}
