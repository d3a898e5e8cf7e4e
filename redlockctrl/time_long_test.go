//go:build long || !race

package redlockctrl

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestFrozenAPIServerDelaysTheStopNoLongerThanWithALease(t *testing.T) {
	for _, frozenFor := range []time.Duration{0, 3 * time.Second, 12 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			p := newJobWorld(t, time.Hour).start(Config{OrLease: true})
			time.Sleep(time.Minute)
			p.fault.Store(apiHangs)
			time.Sleep(frozenFor)
			begin := time.Now()
			if p.stop(); time.Since(begin) > 5*time.Second+lastEventGrace || p.result != nil {
				t.Errorf("frozen for %v: Start returns %v after %v", frozenFor, p.result, time.Since(begin))
			}
		})
	}
}

// A shorter trial would replace a leader that is cut off sooner, but would cost terms here: the follower counts the first seconds against
// the leader, and may see the end of the outage first.
func TestOutageThatReachesTheLeaderFirstCostsNoTerm(t *testing.T) {
	for outage := 20 * time.Second; outage < 25*time.Second; outage += time.Second {
		synctest.Test(t, func(t *testing.T) {
			w := newJobWorld(t, time.Hour)
			leader, follower := w.start(Config{OrLease: true}), w.start(Config{OrLease: true})
			time.Sleep(5 * time.Second)
			leader.fault.Store(apiHangs)
			time.Sleep(6 * time.Second)
			follower.fault.Store(apiHangs)
			time.Sleep(outage)
			leader.fault.Store(apiWorks)
			follower.fault.Store(apiWorks)
			if time.Sleep(30 * time.Second); !leader.leads() {
				t.Errorf("an outage of %v has ended the term", outage)
			}
		})
	}
}
