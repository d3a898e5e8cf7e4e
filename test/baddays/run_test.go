//go:build envtest

package baddays

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
)

// stagger is the time between the starts of two cells, so that the crowd does not start all its processes at once.
const stagger = 500 * time.Millisecond

// outcome is what a cell has measured.
type outcome struct {
	cost
	answer  string // It replaces the cost, if the row is a question.
	history string
}

// result is a row with the outcomes of its cells. It is safe for concurrent use.
type result struct {
	row
	table *table

	mu       sync.Mutex
	outcomes map[setup][]outcome
}

func (r *result) setupsIn(now stage) []setup {
	return slices.DeleteFunc(slices.Clone(r.table.setups), func(s setup) bool { return r.stageOf(s) != now })
}

// outcome returns the median waits of a column's cells, and the worst of their other costs.
func (r *result) outcome(s setup) (_ outcome, isMeasured bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.outcomes[s]) == 0 {
		return outcome{}, false
	}
	total := r.outcomes[s][0]
	var newObjects, failingObjects []time.Duration
	for _, o := range r.outcomes[s] {
		newObjects, failingObjects = append(newObjects, o.newObject), append(failingObjects, o.failingObject)
		total.exits, total.twoLeaders = max(total.exits, o.exits), max(total.twoLeaders, o.twoLeaders)
		total.hasStaleEpoch = total.hasStaleEpoch || o.hasStaleEpoch
	}
	total.newObject, total.failingObject = median(newObjects), median(failingObjects)
	return total, true
}

func median(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}

func (r *result) addOutcome(s setup, o outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outcomes[s] = append(r.outcomes[s], o)
}

// run measures rows. Those without an incident share one API server.
type run struct {
	server *apiserver.Server
	pace   pace
	wants  func(row, setup) bool
	planes map[*incident]*controlPlane // These belong to the current stage.
	turn   *sync.Mutex                 // The stage holds it until all cells are prepared.

	cronBinary string
}

func (run run) measure(t *testing.T, results []*result) {
	for _, s := range []stage{quiet, alone, crowd, busyCrowd, incidents, days, traps, timed, large} {
		run.measureStage(t, results, s)
	}
}

// measureStage measures the cells of one stage. t.Parallel would run only as many at a time as there are cores.
func (run run) measureStage(t *testing.T, results []*result, now stage) {
	results = slices.DeleteFunc(slices.Clone(results), func(r *result) bool { return len(r.setupsIn(now)) == 0 })
	run.pace = run.pace.in(now)
	run.planes = make(map[*incident]*controlPlane)
	for _, r := range results {
		if r.incident != nil && run.planes[r.incident] == nil {
			run.planes[r.incident] = run.newControlPlane(t, r.incident)
		}
	}
	if now == large && len(results) > 0 {
		createManyObjects(t, run.server.Config)
	}
	if now == days && len(results) > 0 {
		run.cronBinary = run.installCron(t)
	}
	run.turn = new(sync.Mutex)
	run.turn.Lock()
	var running, preparing sync.WaitGroup
	for _, r := range results {
		for _, s := range r.setupsIn(now) {
			copies := run.copies(r.row, s)
			for number := range copies {
				preparing.Add(1)
				running.Go(func() { run.measureCell(t, r, s, number, sync.OnceFunc(preparing.Done)) })
				time.Sleep(stagger / time.Duration(min(copies, 2)))
			}
			if now == alone {
				running.Wait()
			}
		}
	}
	preparing.Wait()
	run.turn.Unlock()
	for i, plane := range run.planes {
		running.Go(func() { plane.suffer(i) })
	}
	running.Wait()
	for _, plane := range run.planes {
		plane.stop()
	}
}

// copies returns how many cells measure a column of a row.
func (run run) copies(r row, s setup) int {
	switch {
	case !run.wants(r, s), *onlySetup != "" && *onlySetup != s.name:
		return 0
	case r.isMedian && !s.hasShortLease: // More of these cells would slow the restart of a server for all columns.
		return run.pace.copies
	}
	return 1
}

func (run run) measureCell(t *testing.T, r *result, s setup, number int, prepared func()) {
	defer prepared() // A cell that fails early must not hold up the incidents.
	t.Run(r.name+"/"+s.name, func(t *testing.T) {
		c := run.newCell(t, r.row, s, number)
		if r.prepare != nil {
			r.prepare(c)
		} else {
			leaderAndFollower(c)
		}
		prepared()
		switch r.stage {
		case large:
			run.turn.Lock()
			defer run.turn.Unlock()
		case days:
			run.awaitTurn(r.row, run.pace.scale(4*stagger)) // Each of these cells causes about 50 writes.
		case traps:
			run.awaitTurn(r.row, stagger)
		}
		o := c.measure()
		r.addOutcome(s, o)
		t.Log(r.describe(o))
	})
}

// awaitTurn lets the cells begin one after the other, when no process starts any more. An incident has its own time.
func (run run) awaitTurn(r row, gap time.Duration) {
	if r.incident == nil {
		run.turn.Lock()
		defer run.turn.Unlock()
		time.Sleep(gap)
	}
}

func (c *cell) measure() outcome {
	if c.row.answer != nil {
		return outcome{answer: c.row.answer(c)}
	}
	return outcome{cost: c.row.measure(c), history: c.history.String()}
}
