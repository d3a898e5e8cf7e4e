//go:build envtest

package envtest

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/terms"
)

// judge compares the runs of a Task that has stopped ticking with its schedules, its status, and the history in Redis.
func (k *task) judge() {
	k.c.t.Helper()
	k.await("agrees with its last run", func(s taskStatus) bool {
		runs := k.runs()
		last := runs[len(runs)-1]
		return !s.Active && !last.end.IsZero() && s.LastScheduleTime.Equal(last.tick.Truncate(time.Second)) &&
			!s.LastSuccessfulTime.Before(last.end.Truncate(time.Second)) && s.LastSuccessfulTime.Sub(last.end) < tickEvery/2
	})
	k.checkOrder()
	completed := k.completed()
	k.checkTicks(completed)
	k.c.t.Logf("%s: %d runs have completed, of %d", k.job, len(completed), len(k.runs()))
}

// checkOrder checks that runs do not overlap and that fences grow, also from a former Task with this name.
func (k *task) checkOrder() {
	var all []terms.Term
	for _, r := range k.c.runsOf(k.job) {
		all = append(all, terms.Term{Who: r.String(), Epoch: r.fence, From: r.begin, To: cmp.Or(r.end, r.cutShort, r.by.killed)})
	}
	if err := terms.Check(all); err != nil {
		k.c.t.Errorf("%s: %v", k.job, err)
	}
}

// completed returns the runs that have succeeded, and checks that Redis and the processes agree on them. Only a kill may interrupt
// a run, and it can fall between the end of the work and its record.
func (k *task) completed() (completed []cronRun) {
	results := make(map[uint64]cronjob.Result)
	for _, r := range k.history() {
		results[r.Fence] = r.Result
	}
	for _, r := range k.runs() {
		switch result := results[r.fence]; {
		case result == cronjob.Succeeded && !r.end.IsZero():
			completed = append(completed, r)
		case result != cronjob.Interrupted || r.by.killed.IsZero():
			k.c.t.Errorf("%s: Redis has the result %q for %v", k.job, result, r)
		}
		delete(results, r.fence)
	}
	for fence, result := range results {
		if result != cronjob.Interrupted { // killed before its first line
			k.c.t.Errorf("%s: Redis has the result %q for fence %d, under which this Task has not run", k.job, result, fence)
		}
	}
	return completed
}

// checkTicks checks that each due tick and each trigger has completed once, and nothing else.
func (k *task) checkTicks(completed []cronRun) {
	count := make(map[int64]int)
	for _, r := range completed {
		count[r.tick.UnixNano()]++
	}
	check := func(tick time.Time, least, most int) {
		if n := count[tick.UnixNano()]; n < least || n > most {
			k.c.t.Errorf("%s: %v has completed %d times, want %d to %d", k.job, tick, n, least, most)
		}
		delete(count, tick.UnixNano())
	}
	for _, tick := range k.triggers {
		check(tick, 1, 1)
	}
	for _, due := range k.dueTicks(completed) {
		check(due.tick, due.least, 1)
	}
	if len(count) > 0 {
		k.c.t.Errorf("%s has runs that nobody has asked for: %v", k.job, completed)
	}
}

// dueTick may have one run, and must have least.
type dueTick struct {
	tick  time.Time
	least int
}

// dueTicks returns the ticks of all schedules so far. While a change is on its way, either schedule may apply.
func (k *task) dueTicks(completed []cronRun) (due []dueTick) {
	origin := k.since()
	for i, c := range k.changes {
		if c.interval == noTicks {
			continue
		}
		if c.isNewOrigin {
			origin = k.originOf(c, completed)
		}
		next := change{from: time.Now(), to: time.Now()}
		if i+1 < len(k.changes) {
			next = k.changes[i+1]
		}
		for tick := origin.Add(c.interval); !tick.After(next.to); tick = tick.Add(c.interval) {
			switch {
			case tick.After(c.to) && tick.Before(next.from.Add(-time.Second)):
				due = append(due, dueTick{tick: tick, least: 1})
			case tick.After(c.from.Add(-time.Second)):
				due = append(due, dueTick{tick: tick})
			}
		}
	}
	return due
}

// originOf returns the time at which an edit of the schedule has reached the replicas. Only its first tick tells that exactly.
func (k *task) originOf(edit change, completed []cronRun) time.Time {
	for _, r := range completed {
		if origin := r.tick.Add(-edit.interval); origin.After(edit.from) && origin.Before(edit.to) {
			return origin
		}
	}
	k.c.t.Errorf("%s has no run %v after its edit at %v: %v", k.job, edit.interval, edit.from, completed)
	return edit.from
}

// checkLogs checks that no replica has missed a tick, failed a run, or failed to reconcile.
func (c *cronCluster) checkLogs() {
	for _, r := range c.replicas {
		for _, line := range r.lines() {
			isStopping := strings.Contains(line.Err, "context canceled")
			if line.Level == "ERROR" && !isStopping {
				c.t.Errorf("replica %d has logged %+v", r.Pid(), line)
			}
		}
	}
}

// checkQuiet checks that the replicas neither overwrite each other's status nor retry, while these Tasks have no ticks.
func (c *cronCluster) checkQuiet(tasks []*task) {
	c.t.Helper()
	versions := func() (all []string) {
		for _, k := range tasks {
			k.await("is not active", func(s taskStatus) bool { return !s.Active })
			all = append(all, k.object.GetResourceVersion())
		}
		return all
	}
	time.Sleep(2 * time.Second) // for the last edit, and for the reconciles that answer its status
	before, reconciled := versions(), c.reconciles()
	time.Sleep(tickEvery)
	if after := versions(); !slices.Equal(before, after) {
		c.t.Errorf("the resource versions have changed from %v to %v", before, after)
	}
	// A skipped tick wakes each reconciler a few times.
	n, most := c.reconciles()-reconciled, 5*len(tasks)*len(c.alive())
	if c.t.Logf("%d reconciles while nothing runs", n); n > most {
		c.t.Errorf("that is more than %d", most)
	}
}

func (c *cronCluster) reconciles() (sum int) {
	c.t.Helper()
	counter := regexp.MustCompile(`(?m)^controller_runtime_reconcile_time_seconds_count\{.*\} (\d+)$`)
	for _, r := range c.alive() {
		match := counter.FindStringSubmatch(fetch(r.metrics, "/metrics"))
		if match == nil {
			c.t.Fatalf("replica %d does not count its reconciles", r.Pid())
		}
		n, err := strconv.Atoi(match[1])
		must.Succeed(c.t, err)
		sum += n
	}
	return sum
}
