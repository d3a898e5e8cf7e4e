//go:build long || !race

package resourcelock_test

import (
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// Nobody takes over from a healthy leader.
func TestLeaseDurationNeedNotBeWholeSeconds(t *testing.T) {
	for _, d := range []time.Duration{900 * time.Millisecond, 1900 * time.Millisecond} {
		redisnodes.InBoth(t, func(t *testing.T, s servers) {
			exact := func(cfg *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) {
				cfg.LeaseDuration = d
				lec.LeaseDuration, lec.RenewDeadline, lec.RetryPeriod = d, d-10*time.Millisecond, d/4
			}
			a := newCandidate(t, s.Manager(t), "a", exact).run(t)
			time.Sleep(d / 10)
			b := newCandidate(t, s.Manager(t), "b", exact).run(t)
			time.Sleep(time.Minute)
			if len(a.epochs()) != 1 || a.stops() != 0 || len(b.epochs()) != 0 {
				t.Fatalf("in a minute a started %v and stopped %d times, b started %v", a.epochs(), a.stops(), b.epochs())
			}
			a.stop()
			<-a.done
			time.Sleep(d)
			if len(b.epochs()) != 1 {
				t.Fatal("b did not take over")
			}
		})
	}
}

// Epochs grow by one, and LeaderTransitions is the epoch less one.
func TestThirtyHandoversHaveOneLeaderEach(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		cs := []*candidate{
			newCandidate(t, s.Manager(t), "a", fast).run(t),
			newCandidate(t, s.Manager(t), "b", fast).run(t),
			newCandidate(t, s.Manager(t), "c", fast).run(t),
		}
		time.Sleep(3 * retryPeriod)
		for i, last := 0, uint64(0); i < 30; i++ {
			leader := theLeader(t, cs...)
			e := leader.lock.Epoch()
			if e <= last || e > last+1 && len(s) == 1 { // on several nodes an attempt without a majority can use an epoch up
				t.Fatalf("after %d handovers the epoch is %d, and was %d", i, e, last)
			}
			last = e
			if r := get(t, leader.lock); r.HolderIdentity != leader.name || uint64(r.LeaderTransitions) != e-1 {
				t.Fatalf("after %d handovers the record is %+v, and %s leads under epoch %d", i, r, leader.name, e)
			}
			leader.stop()
			<-leader.done
			leader.run(t)
			time.Sleep(3 * retryPeriod)
		}
	})
}
