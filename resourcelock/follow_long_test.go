//go:build long || !race

package resourcelock_test

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// It logs an error once per RetryPeriod at most, and waits again afterwards.
func TestWaitingFollowerSurvivesAnOutage(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		newCandidate(t, s.Manager(t), "a", fast).run(t)
		time.Sleep(time.Second)
		m, network := s.Remote(t)
		ops := new(opsLock)
		b := newCandidate(t, m, "b", fast, ops.record).run(t)
		time.Sleep(3 * retryPeriod)
		network.Each((*bubble.Link).Silence)
		start := time.Now()
		time.Sleep(time.Minute)
		if n := len(ops.since(start)); n > int(time.Minute/retryPeriod)+1 {
			t.Errorf("%d calls in a minute of silence", n)
		}
		network.Mend()
		time.Sleep(3 * retryPeriod)
		if got := b.elector.GetLeader(); got != "a" {
			t.Errorf("b sees %q", got)
		}
	})
}

// During a handover and a crash, client-go logs at most one error for each candidate that was not the first.
func TestFollowersDoNotLogErrors(t *testing.T) {
	for _, mode := range []option{fast, func(*resourcelock.Config, *leaderelection.LeaderElectionConfig) {}} {
		redisnodes.InBoth(t, func(t *testing.T, s servers) {
			var mu sync.Mutex
			var errs []string
			ctx := klog.NewContext(t.Context(), funcr.New(func(_, line string) {
				mu.Lock()
				defer mu.Unlock()
				if strings.Contains(line, `"error"=`) {
					errs = append(errs, line)
				}
			}, funcr.Options{}))
			crashed(t, s, "crashed")
			var cs []*candidate
			for _, name := range []string{"a", "b", "c"} {
				cs = append(cs, newCandidate(t, s.Manager(t), name, mode).runIn(t, ctx))
			}
			time.Sleep(time.Minute)
			theLeader(t, cs...).stop()
			time.Sleep(time.Minute)
			mu.Lock()
			defer mu.Unlock()
			if len(errs) > 4 {
				t.Errorf("%d errors:\n%s", len(errs), strings.Join(errs, "\n"))
			}
		})
	}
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
