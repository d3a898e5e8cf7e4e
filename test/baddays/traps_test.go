//go:build envtest

package baddays

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// manyNamespaces gives each informer a namespace that can have objects.
func manyNamespaces(c *cell) {
	for _, namespace := range c.row.variant.moreNamespaces(c.namespace) {
		c.createNamespace(namespace)
	}
	leaderAndFollower(c)
}

// recoveryOfAllInformers creates an object for each informer, with the name of its namespace.
func recoveryOfAllInformers(c *cell) cost {
	from, end := c.awaitIncident()
	namespaces := append(c.row.variant.moreNamespaces(c.namespace), c.namespace)
	for _, namespace := range namespaces {
		c.createIn(namespace, namespace)
	}
	took, remark := c.awaitAll(namespaces, end)
	c.passSince(end, shortAftermath)
	total := c.costSince(from)
	total.noWork, total.newObject, total.remark = 0, took, remark
	return total
}

// longestWaitInIncident goes on after the incident, because its last moment can break a watch.
func longestWaitInIncident(c *cell) cost {
	c.awaitSignal("the incident", c.plane.begun)
	objects := c.createUntil(func() bool { return c.plane.isOverFor(3 * time.Second) })
	from, _ := c.awaitIncident()
	return c.costWithTime(from, c.longestWait(objects, func(c change) bool { return c.kind == reconciled }))
}

func recoveryFromASlowEtcd(c *cell) cost {
	from, end := c.awaitIncident()
	total := c.recovery(from, end)
	brokenWatches := c.history.count(watched, from, end)
	total.writes, total.interruptions = c.history.count(reconciled, from, end), brokenWatches+c.history.count(failed, from, end)
	total.remark = fmt.Sprintf("writes completed: %d, watches broken: %d", total.writes, brokenWatches)
	return total
}

// lagWhileThrottled observes the follower, because a leader with a Lease alone exits. The watches of both replicas count.
func lagWhileThrottled(c *cell) cost {
	endedWatches := func() int {
		return int(c.replicas[0].gateway.endedWatches.Load() + c.replicas[1].gateway.endedWatches.Load())
	}
	follower, before, from := c.other(c.leader()).index, endedWatches(), time.Now()
	end := requestsAreThrottled(c)
	objects := c.createUntil(func() bool { return time.Since(from) > c.outage(45*time.Second) })
	end()
	total := c.costWithTime(from, c.longestWait(objects, func(c change) bool { return c.kind == cached && c.replica == follower }))
	total.interruptions = endedWatches() - before
	total.remark = fmt.Sprint("watches broken: ", total.interruptions)
	return total
}

// timeOfARead measures the first read that begins in the outage. An exit ends a read too.
func timeOfARead(c *cell) cost {
	leader, end := c.leader(), apiIsAway(c)
	from := time.Now()
	c.pass(45 * time.Second)
	end()
	begin := leader.await(beganRead, from)
	return c.costWithTime(from, c.awaitChange(begin, longestRecovery, func(c change) bool {
		return c.replica == leader.index && (c.kind == endedRead || c.kind == gone)
	}))
}

// timeOfAScrape asks the leader when it knows of the outage, and before a leader with a Lease alone exits.
func timeOfAScrape(c *cell) cost {
	leader, from := c.leader(), time.Now()
	defer balancerHasNoServer(c)()
	time.Sleep(noticeTime)
	prometheus, begin := http.Client{Timeout: longestRecovery}, time.Now()
	answer, err := prometheus.Get("http://" + leader.metricsAddr + "/metrics")
	if err != nil {
		c.t.Log(err)
		return c.costWithTime(from, never)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must.Succeed(c.t, err)
	if !strings.Contains(string(text), collectedMetric+" NaN") {
		c.t.Errorf("the collector has not met the outage:\n%s", text)
	}
	return c.costWithTime(from, time.Since(begin))
}

func timeOfAnExit(c *cell) cost {
	from, _ := c.awaitIncident()
	leader, begin := c.leader(), time.Now()
	leader.delete()
	return c.costWithTime(from, time.Since(begin))
}

func (c *cell) costWithTime(from time.Time, took time.Duration) cost {
	total := c.costSince(from)
	total.noWork, total.took = 0, took
	return total
}
