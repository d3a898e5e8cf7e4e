package redlockctrl

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// These tests assert the durations of faults whose outcome test/envtest checks on real servers.

func (p *jobPod) leads() bool { return p.Lock.Epoch() != 0 }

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

func TestFirstReplicaOnRedisLeadsWithoutTheAPIServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newJobWorld(t, time.Hour).start(Config{Durable: true}, func(p *jobPod) { p.fault.Store(apiRefuses) })
		wait.Within(t, 5*time.Second, "it leads", p.leads)
	})
}

func TestStartReturnsAQuarterSecondAfterALossWhileWorkRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newJobWorld(t, time.Hour)
		p := w.start(Config{Durable: true})
		must.Succeed(t, p.Add(manager.RunnableFunc(func(context.Context) error {
			<-t.Context().Done()
			return nil
		})))
		w.redis.Del("{ns/id}:lease")
		wait.Within(t, 2*time.Second, "the next renewal finds the loss", func() bool { return !p.leads() })
		lost := time.Now()
		p.running.Wait()
		if took := time.Since(lost); took > time.Second/4 || !errors.Is(p.result, election.ErrLost) {
			t.Errorf("Start returns %v after %v", p.result, took)
		}
	})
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
