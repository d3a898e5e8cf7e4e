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
