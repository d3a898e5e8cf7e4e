//go:build envtest

package baddays

import (
	"fmt"
	"time"
)

const (
	longestRecovery = 90 * time.Second // An object that waits longer counts as never reconciled.
	shortAftermath  = 20 * time.Second // Exits count for at least this long after a fault.
	floodWindow     = 5 * time.Second  // Requests in this time after the server's return could flood it.
)

// recoveryAfter measures from the end of an event.
func recoveryAfter(event func(*cell)) func(*cell) cost {
	return func(c *cell) cost {
		from := time.Now()
		event(c)
		return c.recovery(from, time.Now())
	}
}

// recoveryDespite measures from the start of faults that do not end by themselves.
func recoveryDespite(faults ...fault) func(*cell) cost {
	return func(c *cell) cost {
		from := time.Now()
		for _, begin := range faults {
			defer begin(c)()
		}
		return c.recovery(from, from)
	}
}

// recovery creates an object, and measures how long after end it is reconciled. Exits and leaders count since from.
func (c *cell) recovery(from, end time.Time) cost {
	limit, period := c.scale(longestRecovery), c.scale(requeuePeriod)
	newObject := c.awaitReconcile(c.createNew(), end, limit)
	var failingObject time.Duration
	if c.row.hasPeriodicObject {
		// A server accepts writes just before it is ready. An object that has succeeded then does not wait.
		if failingObject = c.awaitReconcile(periodicObject, end.Add(-period), limit+period); failingObject != never {
			failingObject = max(failingObject-period, 0)
		}
	}
	c.passSince(end, shortAftermath)
	total := c.costSince(from)
	total.noWork, total.newObject, total.failingObject = 0, newObject, failingObject
	return total
}

func recoveryFromIncident(c *cell) cost { return c.recovery(c.awaitIncident()) }

// recoveryOfTheFollower deletes the first leader after the incident, so only the follower can see the new object.
func recoveryOfTheFollower(c *cell) cost {
	from, end := c.awaitIncident()
	c.leader().delete()
	return c.recovery(from, end)
}

// recoveryWithRequests also counts the requests after floodWindow, because a restarted operator starts its informers later.
func recoveryWithRequests(c *cell) cost {
	from, end := c.awaitIncident()
	total := c.recovery(from, end)
	after := end.Add(floodWindow)
	time.Sleep(time.Until(after))
	inOutage, afterOutage := c.history.count(sent, from, end), c.history.count(sent, end, after)
	total.requests = inOutage + afterOutage
	total.remark = fmt.Sprintf("%d requests in the outage, %d in the next %.0f s, %d later",
		inOutage, afterOutage, floodWindow.Seconds(), c.history.count(sent, after, time.Now()))
	return total
}

// recoveryFromAHangingWebhook also counts what happens to the controller's writes and watches while the webhook hangs.
func recoveryFromAHangingWebhook(c *cell) cost {
	gateway, from := c.leader().gateway, time.Now()
	before := gateway.endedWatches.Load()
	during(time.Minute, webhookHangs)(c)
	end, brokenWatches := time.Now(), int(gateway.endedWatches.Load()-before)
	total := c.recovery(from, end)
	writes, failures := c.history.count(reconciled, from, end), c.history.count(failed, from, end)
	total.interruptions = failures + brokenWatches
	total.remark = fmt.Sprintf("writes completed: %d of %d, watches broken: %d", writes, writes+failures, brokenWatches)
	return total
}
