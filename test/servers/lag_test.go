//go:build servers

package servers

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// lagging is a primary whose replication can be held.
type lagging struct {
	deployment
	name    string
	suits   func(leaseKey string) bool // whether a lease is on the primary
	primary *redistest.Server
	proxy   *redistest.Proxy
	replica *redistest.Server
	await   func() // the replica is the primary
}

// onLagging runs f with a Cluster and with Sentinel.
func onLagging(t *testing.T, f func(t *testing.T, l *lagging)) {
	t.Run("Cluster", func(t *testing.T) {
		t.Parallel()
		c := redistest.StartProxiedCluster(t)
		master := c.MasterOf("any")
		f(t, &lagging{
			deployment: onCluster(c), name: "Cluster", suits: func(key string) bool { return c.MasterOf(key) == master },
			primary: master, proxy: c.Proxy(master), replica: c.ReplicaOf(master), await: c.AwaitOK,
		})
	})
	t.Run("Sentinel", func(t *testing.T) {
		t.Parallel()
		d := redistest.StartProxiedSentinel(t)
		primary := d.Primary()
		f(t, &lagging{
			deployment: onSentinel(d), name: "Sentinel", suits: everywhere,
			primary: primary, proxy: d.Proxy(primary), replica: d.Replica(), await: func() { awaitPromoted(t, d, primary) },
		})
	})
}

// hold holds the replication from the next write of a lease on.
func (l *lagging) hold() { l.proxy.HoldMatching(redistest.ToClient, ":lease") }

// fail kills the primary, and waits until the replica is the primary.
func (l *lagging) fail(t *testing.T) (failed, back time.Time) {
	t.Helper()
	if l.proxy.Held(redistest.ToClient) == 0 {
		t.Fatal("the replica has everything")
	}
	failed = time.Now()
	l.primary.Kill()
	l.await()
	return failed, time.Now()
}

// learnsWithin is the longest time for which a leader continues after a failover that lost its lease: until its next renewal,
// which is retried every few hundred milliseconds while the servers are unreachable.
func learnsWithin(d durations) time.Duration { return d.retry + time.Second }

// The leader learns of the loss from its next renewal. Until then a plain lock may have a second holder. The counter is lost too,
// but because of the floor the next epoch exceeds the last one.
func TestReplicaWithoutTheLeaseIsPromoted(t *testing.T) {
	onLagging(t, func(t *testing.T, l *lagging) {
		l.hold()
		contests := everyKind(t, l.deployment, l.name+": replica without the lease promoted", l.suits)
		failed, back := l.fail(t)
		for _, x := range contests {
			if x.kind == byLease { // it has no lock delay
				x.mayOverlap = learnsWithin(x.durations)
			}
			x.awaitTerm(2, back, backWithin)
		}
		time.Sleep(settleTime)
		for _, x := range contests {
			if h := x.judge.history(); h[0].To.Sub(back) > learnsWithin(x.durations) && !x.judge.wasBusy(back) {
				x.t.Errorf("%v: the leader went on for %v: %s", x, h[0].To.Sub(back), x.logs())
			}
			if x.durations == long {
				x.wantLossTold(gone)
			}
			x.wantTerms(2, failed)
			x.conclude(failed, back)
		}
	})
}

// The replica has the lease of an earlier leader. Nobody can lead until it expires, and nobody considers it their own. The next
// epoch exceeds the one that was not replicated.
func TestReplicaWithAnEarlierTermIsPromoted(t *testing.T) {
	onLagging(t, func(t *testing.T, l *lagging) {
		middle := durations{6 * time.Second, 4 * time.Second, 500 * time.Millisecond}
		var contests []*contest
		for _, k := range kinds {
			contests = append(contests, newContest(t, l.deployment, l.name+": replica with an earlier term promoted", k, uniqueName(t, l.suits), middle))
		}
		awaitReplicated(t, l.primary)
		l.hold()
		for _, x := range contests {
			x.handOver(x.handoverWithin())
			x.join("third")
		}
		failed, back := l.fail(t)
		for _, x := range contests {
			if x.kind == byLease { // it has no lock delay
				x.mayOverlap = learnsWithin(x.durations)
			}
			x.awaitTerm(3, back, middle.lease+backWithin)
		}
		time.Sleep(settleTime)
		for _, x := range contests {
			x.wantTerms(3, failed)
			x.conclude(failed, back)
		}
	})
}
