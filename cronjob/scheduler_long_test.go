//go:build long || !race

package cronjob

import (
	"fmt"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestIdleJobHasNoGoroutine(t *testing.T) { // not parallel, because it looks at those of the process
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		w := &world{t: t, servers: []*miniredis.Miniredis{server}}
		r, job := w.start(0), w.job(hourly, 0)
		for i := range 200 {
			job.Name = fmt.Sprint("job-", i)
			setOn(t, job, r)
		}
		time.Sleep(time.Minute + time.Second)
		var stacks strings.Builder
		if err := pprof.Lookup("goroutine").WriteTo(&stacks, 1); err != nil || strings.Contains(stacks.String(), "cronjob.(*worker)") {
			t.Errorf("a worker has a goroutine (%v):\n%s", err, &stacks)
		}
	})
}

func TestOnlyTheLatestMissedTickRunsAndOnlyWithinItsDeadline(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		job.StartingDeadline = 10 * time.Minute
		r := w.start(0, job)
		for _, until := range []time.Duration{3*time.Hour + 5*time.Minute, 4*time.Hour + 15*time.Minute} {
			r.each((*bubble.Link).Cut)
			if w.sleepUntil(until); r.metric("blocked") != 1 {
				t.Error("the job is not shown as blocked")
			}
			r.each((*bubble.Link).Mend)
			time.Sleep(time.Minute)
		}
		w.sleepUntil(5*time.Hour + time.Minute)
		if w.wantRuns(time.Hour, 3, 5); r.metric("missed_total") != 3 || !w.hasLogged("Ticks were missed") {
			t.Errorf("%v missed ticks are counted, or none is logged", r.metric("missed_total"))
		}
	})
}

func TestRunOfADeadProcessIsTakenOverUpToTheLimit(t *testing.T) {
	for atMostOnce, want := range map[bool][]time.Duration{false: {1, 1, 1, 1, 2}, true: {1, 2}} {
		t.Run(fmt.Sprint("AtMostOnce=", atMostOnce), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				job := w.job(hourly, 2*time.Minute)
				job.AtMostOnce = atMostOnce
				r := w.start(0, job)
				w.sleepUntil(time.Hour)
				for range 6 {
					time.Sleep(time.Minute)
					r.crash()
					r = w.start(0, job)
				}
				w.sleepUntil(90 * time.Minute)
				if last := r.lastRun(t); last.Outcome != runs.Failed {
					t.Errorf("the abandoned tick counts as %s, want failed", last.Outcome)
				}
				w.sleepUntil(2*time.Hour + 5*time.Minute)
				if w.wantRuns(time.Hour, want...); !w.hasLogged(errAbandoned.Error()) {
					t.Error("the tick is dropped in silence")
				}
			})
		})
	}
}
