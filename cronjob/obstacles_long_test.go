//go:build long || !race

package cronjob

import (
	"fmt"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// Without the record of its last term, Redis has a lock delay as after a restart.
func TestLockDelayMissesNoTick(t *testing.T) {
	for before, wantLate := range map[time.Duration]float64{time.Minute: 0, time.Second: 30} {
		t.Run(fmt.Sprint(before, " before"), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				job := w.job(hourly, 0)
				job.StartingDeadline = 10 * time.Second
				r := w.start(0, job)
				w.sleepUntil(2*time.Hour - before)
				for _, s := range w.servers {
					s.Del("{/job}:term")
				}
				w.sleepUntil(150 * time.Minute)
				w.wantRuns(time.Hour, 1, 2)
				if late := r.metric("lateness_seconds"); late < wantLate-0.001 || late > wantLate+1 || w.hasLogged("lock delay") != (wantLate > 0) {
					t.Errorf("the run is %v s late, want %v, and the reason in the log only if it is", late, wantLate)
				}
			})
		})
	}
}

func TestTickSurvivesANewcomerThatFindsRedisEmpty(t *testing.T) {
	for _, c := range []struct {
		away   time.Duration // the only replica that remembers the job
		want   []time.Duration
		missed float64
	}{
		{6 * time.Second, []time.Duration{1, 2, 3}, 0},
		{70 * time.Minute, []time.Duration{1, 3}, 1},
	} {
		t.Run(fmt.Sprint(c.away), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				old := w.start(0, w.job(hourly, 0))
				w.sleepUntil(2*time.Hour - time.Second)
				old.each((*bubble.Link).Cut)
				for _, s := range w.servers {
					s.FlushAll()
				}
				w.mu.Lock()
				w.fence = 0 // the newcomer cannot know the last token
				w.mu.Unlock()
				time.Sleep(2 * time.Second)
				w.start(0, w.job(hourly, 0))
				time.Sleep(c.away)
				old.each((*bubble.Link).Mend)
				w.sleepUntil(210 * time.Minute)
				if w.wantRuns(time.Hour, c.want...); old.metric("missed_total") != c.missed {
					t.Errorf("%v ticks count as missed, want %v", old.metric("missed_total"), c.missed)
				}
			})
		})
	}
}
