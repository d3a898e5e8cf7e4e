package resourcelock_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// stall delays everything for d. The late replies make the Manager wait longer for the next ones.
func stall(links network, d time.Duration) {
	links.Each(func(l *bubble.Link) { l.Hold(bubble.ToServer) })
	time.Sleep(d)
	links.Each(func(l *bubble.Link) { l.Release(bubble.ToServer) })
}

func TestTermOutlivesAnOutageRightAfterAStall(t *testing.T) {
	for phase := time.Duration(0); phase < retryPeriod; phase += retryPeriod / 4 {
		t.Run(fmt.Sprint(phase, " after a renewal"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, _ := bubble.Redis(t)
				network := bubble.NewFlaky(t, bubble.Flakiness{}, 1)
				m, err := redlock.NewSingle(network.Client(server))
				must.Succeed(t, err)
				t.Cleanup(func() { _ = m.Close() })
				a := newCandidate(t, m, "a").run(t)
				time.Sleep(2*retryPeriod + phase)

				from := 2*retryPeriod + phase
				network.Set(bubble.Flakiness{Stalls: []bubble.Stall{{From: from, To: from + 4*time.Second}}})
				time.Sleep(5 * time.Second)
				network.Set(bubble.Flakiness{Silence: 1})
				time.Sleep(6500 * time.Millisecond)
				network.Set(bubble.Flakiness{})
				time.Sleep(leaseDuration)
				if a.ended() {
					t.Error("the term has ended")
				}
			})
		})
	}
}

func TestAnyGoodSecondBeforeTheRenewDeadlineSavesTheTerm(t *testing.T) {
	for _, d := range []struct {
		lease, renew, retry time.Duration
		outages             []time.Duration // in seconds, before the good one
	}{
		{leaseDuration, renewDeadline, retryPeriod, []time.Duration{1, 4, 5, 6, 8}},
		{137 * time.Second, 107 * time.Second, 26 * time.Second, []time.Duration{50, 60, 100}},
	} {
		withDurations := func(_ *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) {
			lec.LeaseDuration, lec.RenewDeadline, lec.RetryPeriod = d.lease, d.renew, d.retry
		}
		for _, outage := range d.outages {
			outage *= time.Second
			t.Run(fmt.Sprint(outage, " of ", d.renew), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m, links := redisnodes.Start(t, 1).Remote(t)
					a := newCandidate(t, m, "a", withDurations).run(t)
					time.Sleep(d.retry - time.Millisecond)
					links.Each((*bubble.Link).Cut)
					time.Sleep(outage)
					links.Mend()
					time.Sleep(1100 * time.Millisecond) // go-redis dials once a second by now.
					links.Each((*bubble.Link).Cut)
					time.Sleep(d.renew - outage)
					if a.ended() {
						t.Error("the term has ended")
					}
					links.Mend()
				})
			})
		}
	}
}

func TestLeaderWithASlowRedisNoticesALossAndARequest(t *testing.T) {
	const slowness = 2 * time.Second
	for name, end := range map[string]func(*testing.T, servers){
		"a loss": func(_ *testing.T, s servers) { s.DeleteLease() },
		"a request": func(t *testing.T, s servers) {
			must.Succeed(t, election.RequestStepDown(t.Context(), s.Manager(t), "ns", "name"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			redisnodes.InBoth(t, func(t *testing.T, s servers) {
				m, links := s.Remote(t)
				a := newCandidate(t, m, "a")
				work, cancel := a.lock.Context(t.Context())
				defer cancel()
				a.runIn(t, work)
				time.Sleep(time.Second)
				links.Each(func(l *bubble.Link) { l.Delay(bubble.ToClient, slowness) })
				time.Sleep(leaseDuration)
				must.Succeed(t, work.Err())
				end(t, s)
				time.Sleep(retryPeriod + 2*slowness)
				if work.Err() == nil {
					t.Error("the work goes on")
				}
			})
		})
	}
}

// A MultiLock calls Get before each renewal.
func TestHolderDoesNotWaitLongForARead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, links := redisnodes.Start(t, 1).Remote(t)
		a := newCandidate(t, m, "a").run(t)
		time.Sleep(retryPeriod - time.Millisecond)
		stall(links, 1900*time.Millisecond)
		time.Sleep(10 * time.Millisecond)
		links.Silence()
		begin := time.Now()
		if r := get(t, a.lock); r.HolderIdentity != "a" || time.Since(begin) > 500*time.Millisecond {
			t.Errorf("Get returns %+v after %v", r, time.Since(begin))
		}
		links.Mend()
	})
}

// A MultiLock releases its Kubernetes Lease only after a successful Get, while the work may still run.
func TestGetReportsARefusedConnectionOnceTheElectorHasGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, links := redisnodes.Start(t, 1).Remote(t)
		lock := newCandidate(t, m, "a").lock
		record := rl.LeaderElectionRecord{HolderIdentity: "a", LeaseDurationSeconds: 15}
		must.Succeed(t, lock.Create(t.Context(), record))
		links.Each((*bubble.Link).Cut)
		renewal, cancel := context.WithTimeout(t.Context(), renewDeadline)
		defer cancel()
		for _, isLast := range []bool{false, true} {
			if lock.Update(renewal, record) == nil {
				t.Fatal("the lease is renewed")
			}
			if _, _, err := lock.Get(t.Context()); (err != nil) != isLast {
				t.Errorf("Get returns %v after the last renewal: %v", err, isLast)
			}
		}
	})
}
