//go:build envtest

package envtest

import (
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// Each step is a rolling update of two replicas, so each kind follows a leader of the kind before it.
func TestMigrationLeadsToOrLeaseAndBack(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string][]lockKind{
		"from a Lease":                  {byLease, byEither, byLease, byEither},
		"from a Lease through AndLease": {byLease, byBoth, byEither, byBoth, byLease},
		"from Redis":                    {byRedis, byBoth, byEither, byBoth, byRedis},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from := steps[0]
			w := newWorld(t, 1, brisk)
			replicas := []pod{w.startPod(from, releasing, volatile), w.startPod(from, releasing, volatile)}
			w.awaitLeadingPod(replicas)
			for _, to := range steps[1:] {
				replicas = w.rollPods(replicas, to)
				if leader := w.awaitLeadingPod(replicas); to == byEither {
					w.awaitBothStores(leader)
					w.checkLeaseShows(leader)
				}
			}
			if terms := w.checkTerms(); terms < len(steps) {
				t.Errorf("there were %d terms: not every step has led", terms)
			}
		})
	}
}

// The follower of the next step finds Redis free for longer than a LeaseDuration.
func TestAndLeaseWaitsForALeaderThatLivesOnItsLease(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	leader := w.startLinked()
	leader.await("leading")
	follower := linkedPod{pod: w.startPod(byBoth).awaitReady()}
	leader.toRedis.Refuse()
	time.Sleep(brisk.longOutage())
	leader.toRedis.Accept()
	w.checkSameTerm(leader, follower)

	leader.crash()
	follower.await("leading")
	w.checkTerms()
}

// rollPods is roll for operators: an old Pod is stopped when a new one is ready.
func (w *world) rollPods(old []pod, to lockKind) (replicas []pod) {
	w.t.Helper()
	for _, p := range old {
		replicas = append(replicas, w.startPod(to, releasing, volatile).awaitReady())
		p.terminate()
		if exit := p.awaitExit(); exit.Error != "" {
			w.t.Errorf("%s ended with %s", p.id, exit.Error)
		}
	}
	return replicas
}

func (w *world) awaitLeadingPod(replicas []pod) pod {
	w.t.Helper()
	leads := func(p pod) bool { return p.has("leading") }
	wait.For(w.t, "one of the replicas leads", func() bool { return slices.ContainsFunc(replicas, leads) })
	return replicas[slices.IndexFunc(replicas, leads)]
}
