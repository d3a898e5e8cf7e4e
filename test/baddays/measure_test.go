//go:build envtest

package baddays

import (
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

const aftermath = 3 * leaseDuration // the end of an outage can end a term too

// costOf measures from the start of an event until an object from its end is reconciled, and its aftermath is over.
func costOf(event func(*cell)) func(*cell) cost {
	return func(c *cell) cost {
		from := time.Now()
		event(c)
		return c.costWithAftermath(from)
	}
}

func costOfAMinute(faults ...fault) func(*cell) cost {
	return costOf(during(time.Minute, faults...))
}

func (c *cell) costWithAftermath(from time.Time) cost {
	end := time.Now()
	if !c.demandWork(patience) {
		c.t.Fatalf("a new object is not reconciled within %v", patience)
	}
	c.passSince(end, aftermath)
	c.leader()
	return c.costSince(from)
}

func (c *cell) costSince(from time.Time) cost { return tally(c.history.all(), from, time.Now()) }

// costOfTheCPULimit has no aftermath, because the limit never ends.
func costOfTheCPULimit(c *cell) cost {
	from := time.Now()
	c.pass(40 * time.Second)
	return c.costSince(from)
}

// costOfTheRateLimiter keeps all workers busy. It has no aftermath either.
func costOfTheRateLimiter(c *cell) cost {
	from := time.Now()
	for i := range limitedWorkers {
		c.create(fmt.Sprint(periodicObject, "-", i))
	}
	c.pass(90 * time.Second)
	return c.costSince(from)
}

// costOfAKillWithoutRedis also asks the restarted replica whether it is ready, just before Redis is back.
func costOfAKillWithoutRedis(c *cell) cost {
	only, from := c.leader(), time.Now()
	endOutage := redisIsAway(c)
	c.wait(5 * time.Second)
	leaderIsKilled(c)
	c.pass(55 * time.Second)
	isReady := only.isReady()
	endOutage()
	total := c.costWithAftermath(from)
	total.wasNotReady = !isReady
	return total
}

func costOfALateRedis(c *cell) cost {
	installRedis := redisIsAway(c)
	from := c.install()
	c.pass(30 * time.Second)
	installRedis()
	return c.costWithAftermath(from)
}

func costOfAnEmptyLease(c *cell) cost {
	_, err := c.leases().Create(c.t.Context(), &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: c.leaseName}}, metav1.CreateOptions{})
	must.Succeed(c.t, err)
	return c.costWithAftermath(c.install())
}

// costOfAReinstallation deletes the Pods and the Lease. Redis keeps its data.
func costOfAReinstallation(c *cell) cost {
	leader := c.leader()
	c.other(leader).delete()
	leader.delete()
	if c.setup.hasLease {
		must.Succeed(c.t, c.leases().Delete(c.t.Context(), c.leaseName, metav1.DeleteOptions{}))
	}
	return c.costWithAftermath(c.install())
}

// costOfASecondCluster adds up the costs of both clusters. Each should have a leader of its own.
func costOfASecondCluster(c *cell) cost {
	second := c.inAnotherCluster()
	from := second.install()
	c.pass(100 * time.Second)
	return c.costSince(from).plus(second.costSince(from))
}

// medianOf returns the median time without work, and the other costs of all handovers together.
func medianOf(handOver func(*cell)) func(*cell) cost {
	return func(c *cell) cost {
		from := time.Now()
		pauses := make([]time.Duration, c.handovers)
		for i := range pauses {
			before := time.Now()
			handOver(c)
			pauses[i] = c.costSince(before).noWork
		}
		total := c.costSince(from)
		total.noWork = median(pauses)
		return total
	}
}

// leaseNamesTheHolder reads what kubectl shows as HOLDER. controller-runtime does not tell its identity, so this checks that there
// is a name, and that it changes with the leader.
func leaseNamesTheHolder(c *cell) string {
	first := c.leaseHolder()
	handOver(c)
	if second := c.leaseHolder(); first == "" || second == "" || first == second {
		return "no"
	}
	return "yes"
}

func (c *cell) leaseHolder() string {
	lease, err := c.leases().Get(c.t.Context(), c.leaseName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return ""
	}
	must.Succeed(c.t, err)
	return ptr.Deref(lease.Spec.HolderIdentity, "")
}

func (c *cell) leases() coordinationv1client.LeaseInterface {
	return c.api.CoordinationV1().Leases(c.namespace)
}
