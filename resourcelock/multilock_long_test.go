//go:build long || !race

package resourcelock_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/redlock"
)

// Rolling updates move the election to the new servers and back, one replica at a time.
func TestMultiLockMovesAnElectionWithoutTwoLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMove(t)
		onlyOld := func(id string) option { return over(lockAt(t, m.old, id)) }
		onlyNew := func(id string) option { return over(lockAt(t, m.new, id)) }
		both := func(id string) option { return m.both(t, id) }

		var running []*candidate
		leaders := func() (n int) {
			for _, c := range running {
				if c.elector.IsLeader() {
					n++
				}
			}
			return n
		}
		settle := func(what string) {
			t.Helper()
			for start := time.Now(); time.Since(start) < 3*leaseDuration; time.Sleep(10 * time.Millisecond) {
				if n := leaders(); n > 1 {
					t.Fatalf("%s: %d leaders", what, n)
				}
			}
			if leaders() != 1 {
				t.Fatalf("%s: nobody leads", what)
			}
		}
		versions := []struct {
			name string
			lock func(id string) option
		}{{"old", onlyOld}, {"both", both}, {"new", onlyNew}, {"both again", both}, {"old again", onlyOld}}
		for _, v := range versions {
			for i, id := range []string{"a", "b"} {
				if i < len(running) && len(running) == 2 {
					running[0].stop()
					<-running[0].done
					running = running[1:]
				}
				running = append(running, m.candidate(t, id+" "+v.name, v.lock(id+" "+v.name)).run(t))
				settle(v.name + ", " + id)
			}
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
