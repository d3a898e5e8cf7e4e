//go:build long || !race

package redlockctrl

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
)

func TestJobsRunOnceInEachClusterWithItsOwnName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newJobWorld(t, 10*time.Second)
		eu1, eu2 := w.start(Config{OrLease: true, Name: "id.eu"}), w.start(Config{OrLease: true, Name: "id.eu"})
		w.api = new(leaseserver.Server)
		us := w.start(Config{OrLease: true, Name: "id/us"})
		time.Sleep(32 * time.Second)
		if inEU, inUS := len(w.runsOf(eu1))+len(w.runsOf(eu2)), len(w.runsOf(us)); inEU != 3 || inUS != 3 {
			t.Errorf("3 ticks have %d runs in one cluster, and %d in the other", inEU, inUS)
		}
		if !w.redis.Exists("{ns.id.eu/job}:last-run") {
			t.Error("the record is not in the documented namespace")
		}
	})
}

// forEachCutOff runs a test in a bubble for each way to elect and to lose the API server.
func forEachCutOff(t *testing.T, test func(*testing.T, Config, apiFault)) {
	for election, c := range map[string]Config{"OrLease": {OrLease: true}, "Redis alone": {}} {
		for name, fault := range map[string]apiFault{"refused": apiRefuses, "silent": apiHangs} {
			t.Run(election+", "+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(t, c, fault) })
			})
		}
	}
}

func TestJobsRunOnTheReplicaThatReachesTheAPIServer(t *testing.T) {
	forEachCutOff(t, func(t *testing.T, c Config, fault apiFault) {
		w := newJobWorld(t, 10*time.Second)
		able, cutOff := w.start(c), w.start(c)
		cutOff.fault.Store(fault)
		time.Sleep(100 * time.Second)
		if good, bad := len(w.runsOf(able)), len(w.runsOf(cutOff)); good != 10 || bad != 0 {
			t.Errorf("of 10 ticks, %d run with the API server, and %d without it", good, bad)
		}
	})
}

func TestJobsRunLateAndMissNoTickIfNoReplicaReachesTheAPIServer(t *testing.T) {
	for _, tc := range []struct{ every, deadline, late time.Duration }{
		{every: 90 * time.Second, late: 30 * time.Second},
		{every: 10 * time.Second, late: 5 * time.Second},
		{every: 10 * time.Second, deadline: 2 * time.Second, late: time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newJobWorld(t, tc.every)
			w.job.StartingDeadline = tc.deadline
			a, b := w.start(Config{}), w.start(Config{})
			a.fault.Store(apiRefuses)
			b.fault.Store(apiRefuses)
			time.Sleep(3*tc.every + tc.late)
			runs := append(w.runsOf(a), w.runsOf(b)...)
			if len(runs) != 3 {
				t.Errorf("every %v: 3 ticks have %d runs", tc.every, len(runs))
			}
			for _, r := range runs {
				if r.late != tc.late {
					t.Errorf("every %v: a run is %v late, want %v", tc.every, r.late, tc.late)
				}
			}
		})
	}
}

func checkLeaderInALongRunIsReplaced(t *testing.T, c Config, fault apiFault) {
	w, leader := startLongRun(t, c)
	follower := w.start(Config{OrLease: c.OrLease})
	time.Sleep(20 * time.Second)
	leader.fault.Store(fault)
	began := time.Now()
	select {
	case <-follower.Elected():
	case <-time.After(time.Minute):
	}
	t.Logf("replaced after %v", time.Since(began))
	limit := 20 * time.Second
	if fault != apiWorks {
		limit += 5 * time.Second // After a cut-off, the next leader waits for the margin.
	}
	if after := time.Since(began); after > limit {
		t.Errorf("the leader is replaced after %v", after)
	}
	time.Sleep(time.Second)
	if old, next := len(w.runsOf(leader)), len(w.runsOf(follower)); old != 1 || next != 1 {
		t.Errorf("the leader has begun %d runs, and the follower has taken over %d", old, next)
	}
}

func TestJobsDoNotDelayTheReplacementOfACutOffLeader(t *testing.T) {
	forEachCutOff(t, checkLeaderInALongRunIsReplaced)
}

func TestJobsDoNotDelayTheReplacementOfALeaderThatCannotWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { checkLeaderInALongRunIsReplaced(t, Config{OrLease: true}, apiRefusesWrites) })
}

func TestJobsDoNotDelayTheReplacementOfAnUnhealthyLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		healthy, cancel := context.WithTimeout(t.Context(), 32*time.Second)
		defer cancel()
		c := Config{OrLease: true, HealthCheck: func(context.Context) error { return healthy.Err() }}
		checkLeaderInALongRunIsReplaced(t, c, apiWorks)
	})
}
