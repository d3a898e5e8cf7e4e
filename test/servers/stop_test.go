//go:build servers

package servers

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// Redis is back for the leader as soon as its work is told to stop, so a release would arrive. The follower reaches Redis all the time.
func TestLostLeaseIsNotReleasedUnderRunningWork(t *testing.T) {
	t.Parallel()
	subtests := make(map[string]func(*testing.T))
	for _, k := range inProcess {
		subtests[string(k)+" refused"] = func(t *testing.T) {
			loseUnderWork(t, k, (*redistest.Proxy).Refuse, (*redistest.Proxy).Accept)
		}
		subtests[string(k)+" silent"] = func(t *testing.T) {
			loseUnderWork(t, k, func(p *redistest.Proxy) { p.Hold(redistest.Both) }, func(p *redistest.Proxy) { p.Release(redistest.Both) })
		}
	}
	together(t, subtests)
}

func loseUnderWork(t *testing.T, k kind, disturb, mend func(*redistest.Proxy)) {
	s := redistest.Start(t)
	n := newName(t, s)
	x := newField(t, n.route, defaults, redlock.Config{}, k).start()[0]
	leader := x.all()[0]
	leader.slowToStop.Store(true)

	failed := time.Now()
	disturb(n["first"])
	ttlEnd := time.Now().Add(s.Client().PTTL(t.Context(), x.leaseKey()).Val())
	if !x.judge.await(failed, x.lease+slack, func() bool { return leader.stopping.Load() != nil }) {
		t.Fatalf("%v: the work is not told to stop: %s", x, x.logs())
	}
	mend(n["first"])
	work := leader.stopping.Load()
	defer func() { time.Sleep(time.Until(work.To)) }() // client-go does not wait for its work
	x.mayOverlap = max(0, work.To.Sub(ttlEnd))

	// A renewal that was held up extends the lease once more.
	next, ok := x.awaitTerm(2, work.From, x.lease+x.pollPeriod()+slack)
	if !ok {
		return
	}
	t.Logf("%v: after the loss, the TTL ends in %v, and the next term begins in %v", x, ttlEnd.Sub(work.From), next.From.Sub(work.From))
	if next.From.Before(work.To) && next.From.Before(ttlEnd) {
		t.Errorf("%v: %s leads %v before the work returns, and %v before the TTL ends: %s",
			x, next.Who, work.To.Sub(next.From), ttlEnd.Sub(next.From), x.logs())
	}
	time.Sleep(time.Until(work.To))
	x.record(x.row(failed, work.From), -1)
}
