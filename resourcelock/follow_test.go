package resourcelock_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

func TestFollowerWithFastHandoverLeadsAtTheRelease(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a := newCandidate(t, s.Manager(t), "a", fast).run(t)
		time.Sleep(time.Second)
		b := newCandidate(t, s.Manager(t), "b", fast).run(t)
		time.Sleep(2*retryPeriod + leaseDuration) // b waits in Get; a has renewed a few times
		if b.elector.GetLeader() != "a" {
			t.Fatalf("b sees %q", b.elector.GetLeader())
		}
		start := time.Now()
		a.stop()
		<-a.done
		for len(b.epochs()) == 0 {
			time.Sleep(time.Millisecond)
		}
		if d := time.Since(start); d > 30*time.Millisecond {
			t.Fatalf("b took over after %v", d)
		}
		if r := get(t, b.lock); r.HolderIdentity != "b" || r.AcquireTime.Unix() < start.Unix() {
			t.Errorf("%s has led since %v, and a stopped at %v", r.HolderIdentity, r.AcquireTime, start)
		}
	})
}

// crashed acquires the lease for a holder that never renews or releases it.
func crashed(t *testing.T, s servers, name string) {
	t.Helper()
	m := s.Manager(t)
	lock := newCandidate(t, m, name).lock
	if err := lock.Create(t.Context(), recordOf(lock, leaseDuration)); err != nil {
		t.Fatal(err)
	}
	_ = m.Close() // its leases are left to expire
}

func TestFollowerWithFastHandoverLeadsAtTheEndOfTheTTL(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		crashed(t, s, "crashed")
		start := time.Now()
		var cs []*candidate
		for _, name := range []string{"a", "b", "c"} {
			cs = append(cs, newCandidate(t, s.Manager(t), name, fast).run(t))
			time.Sleep(300 * time.Millisecond)
		}
		led := func(c *candidate) bool { return len(c.epochs()) > 0 }
		for !slices.ContainsFunc(cs, led) {
			time.Sleep(time.Millisecond)
			if time.Since(start) > leaseDuration+3*retryPeriod {
				t.Fatal("nobody leads after the TTL")
			}
		}
		d := time.Since(start)
		if d < leaseDuration-time.Second || len(s) == 1 && d > leaseDuration+50*time.Millisecond {
			t.Errorf("the first took over after %v", d)
		}
		time.Sleep(3 * retryPeriod)
		leader := theLeader(t, cs...)
		for _, c := range cs {
			if got := c.elector.GetLeader(); got != leader.name {
				t.Errorf("%s believes in %q, and %s leads", c.name, got, leader.name)
			}
		}
	})
}

func TestGetReportsANewLeaderWithoutWaiting(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		newCandidate(t, s.Manager(t), "a").run(t)
		time.Sleep(time.Second)
		b := newCandidate(t, s.Manager(t), "b", fast).run(t)
		time.Sleep(10 * time.Millisecond)
		b.mu.Lock()
		defer b.mu.Unlock()
		if !slices.Equal(b.leaders, []string{"a"}) {
			t.Errorf("b received %q", b.leaders)
		}
	})
}

// The lease expired early and was acquired by another candidate. That can take the follower some minutes.
func TestWaitingFollowerNoticesATakeoverWithoutARelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 1)
		m := s.Manager(t)
		a := newCandidate(t, m, "a", fast).run(t)
		time.Sleep(time.Second)
		f := newCandidate(t, s.Manager(t), "f", fast).run(t)
		time.Sleep(3 * retryPeriod)
		expireLease(s)
		newCandidate(t, s.Manager(t), "b").run(t)
		time.Sleep(6 * time.Minute)
		if got := f.elector.GetLeader(); got != "b" {
			t.Errorf("the follower reports %q; a has ended: %v", got, a.ended())
		}
	})
}

func TestWaitingFollowerPollsWithoutSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 1)
		holder := s.Manager(t).NewLock("{ns/name}:lease", redlock.WithExpiry(time.Hour))
		if err := holder.TryLock(t.Context()); err != nil {
			t.Fatal(err)
		}
		var looks atomic.Int32
		s[0].Server().SetPreHook(func(c *server.Peer, cmd string, args ...string) bool {
			if strings.EqualFold(cmd, "SUBSCRIBE") {
				c.WriteError("NOPERM this user has no permissions to access one of the channels used as arguments")
				return true
			}
			if strings.EqualFold(cmd, "EVALSHA") {
				looks.Add(1)
			}
			return false
		})
		follower := newCandidate(t, s.Manager(t), "f", fast, func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) {
			cfg.LeaseDuration = leaseDuration
		}).run(t)
		time.Sleep(10 * time.Second)
		looks.Store(0)
		time.Sleep(time.Minute)
		if most := int(time.Minute/(leaseDuration/8)) + 1; int(looks.Load()) > most {
			t.Errorf("%d looks in a minute, want %d at most", looks.Load(), most)
		}
		if err := holder.Unlock(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * retryPeriod)
		if !follower.elector.IsLeader() {
			t.Error("the release was not noticed")
		}
	})
}

func TestWaitingFollowerStopsWithItsContext(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		newCandidate(t, s.Manager(t), "a", fast).run(t)
		time.Sleep(time.Second)
		b := newCandidate(t, s.Manager(t), "b", fast).run(t)
		time.Sleep(4 * retryPeriod)
		start := time.Now()
		b.stop()
		<-b.done
		if d := time.Since(start); d > 0 {
			t.Errorf("it took %v", d)
		}
	})
}

// RunOrDie in a loop makes a new elector for the same lock each time.
func TestNextElectorOfAFollowerLearnsWhoLeads(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		newCandidate(t, s.Manager(t), "b").run(t)
		time.Sleep(time.Second)
		lock := newCandidate(t, s.Manager(t), "a", fast).lock
		for range 2 {
			a := newCandidate(t, s.Manager(t), "a", over(lock)).run(t)
			time.Sleep(time.Second)
			if leader := a.elector.GetLeader(); leader != "b" {
				t.Errorf("after a second the leader is %q, want b", leader)
			}
			a.stop()
			<-a.done
		}
	})
}
