//go:build servers

package servers

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

func onCluster(c *redistest.Cluster) deployment {
	return func(t *testing.T) []redlock.Node {
		client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
		t.Cleanup(func() { _ = client.Close() })
		return []redlock.Node{client}
	}
}

// everyKind returns a contest of every kind, with long and short durations, whose leases suit.
func everyKind(t *testing.T, d deployment, fault string, suits func(leaseKey string) bool) (contests []*contest) {
	t.Helper()
	for _, dur := range []durations{long, short} {
		for _, k := range kinds {
			contests = append(contests, newContest(t, d, fault, k, uniqueName(t, suits), dur))
		}
	}
	return contests
}

// everywhere accepts any place for a lease.
func everywhere(string) bool { return true }

// awaitReplicated waits until a primary's replica has all its data.
func awaitReplicated(t *testing.T, primary *redistest.Server) {
	t.Helper()
	for deadline := time.Now().Add(wait.Timeout); ; {
		n, err := primary.Client().Wait(t.Context(), 1, time.Second).Result()
		if n > 0 && err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d replicas have everything: %v", n, err)
		}
	}
}

// The replica is promoted, and has the lease. A leader whose RenewDeadline is longer than the failover keeps its term. Otherwise
// the lease is lost, and there is a new leader soon after.
func TestClusterMasterWithTheLeaseIsKilled(t *testing.T) {
	t.Parallel()
	c := redistest.StartCluster(t)
	master := c.MasterOf("any")
	contests := everyKind(t, onCluster(c), "Cluster: master killed", func(key string) bool { return c.MasterOf(key) == master })
	elsewhere := newContest(t, onCluster(c), "Cluster: another master killed", byElector,
		uniqueName(t, func(key string) bool { return c.MasterOf(key) != master }), long)

	awaitReplicated(t, master)
	failed := time.Now()
	master.Kill()
	c.AwaitOK()
	back := time.Now()
	t.Logf("the Cluster is back after %v", back.Sub(failed))
	outlived(t, append(contests, elsewhere), failed, back)
}

// outlived checks contests after a failover that began with the loss of a server. Leaders whose durations are longer than it took
// have kept their terms, and all other contests have a leader again.
func outlived(t *testing.T, contests []*contest, failed, back time.Time) {
	t.Helper()
	for _, x := range contests {
		x.awaitLeader(back, backWithin)
	}
	time.Sleep(settleTime)
	for _, x := range contests {
		if back.Sub(failed) < x.renew-3*x.retry {
			x.wantTerms(1, failed)
		} else if len(x.judge.history()) > 1 {
			x.wantLossTold(unreachable)
		}
		x.conclude(failed, back)
	}
}

// CLUSTER FAILOVER ends no term, whatever the durations are.
func TestClusterFailoverOnRequest(t *testing.T) {
	t.Parallel()
	c := redistest.StartCluster(t)
	master := c.MasterOf("any")
	contests := everyKind(t, onCluster(c), "Cluster: requested failover", func(key string) bool { return c.MasterOf(key) == master })
	failed := time.Now()
	c.Failover("any")
	c.AwaitOK()
	back := time.Now()
	time.Sleep(settleTime)
	keptTerm(t, contests, failed, back)
}

// keptTerm checks that a failover cost no contest a term.
func keptTerm(t *testing.T, contests []*contest, failed, back time.Time) {
	t.Helper()
	for _, x := range contests {
		x.wantTerms(1, failed)
		x.conclude(failed, back)
	}
}
