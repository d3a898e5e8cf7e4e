//go:build long

package cronjob

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// Three replicas, whose clocks are up to 20 s apart, meet a fault around each tick.
func TestEveryTickOfThirtyDaysIsCompletedOnce(t *testing.T) {
	const interval, ticks = 12 * time.Hour, 30 * 2
	inBothModes(t, func(t *testing.T, w *world) {
		random := rand.New(rand.NewPCG(1, uint64(len(w.servers))))
		upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
		var running, started, completed atomic.Int32
		job := w.job(aligned(interval), 25*time.Second)
		job.StartingDeadline = 10 * time.Minute
		work := job.Run
		job.Run = func(ctx context.Context, tick time.Time, fence uint64) error {
			defer running.Add(-1)
			if started.Add(1); running.Add(1) > 1 {
				t.Errorf("runs overlap at %v", tick)
			}
			err := work(ctx, tick, fence)
			if err == nil {
				completed.Add(1)
			}
			return err
		}
		replicas := make([]*replica, 3)
		replace := func(i int) { replicas[i] = w.start(upTo(20*time.Second), job) }
		outage := func(fault func(*bubble.Link), d time.Duration) {
			for _, r := range replicas {
				r.each(fault)
			}
			time.Sleep(d)
			for _, r := range replicas {
				r.each((*bubble.Link).Mend)
			}
		}
		for i := range replicas {
			replace(i)
		}
		repeats := 0
		for n := range time.Duration(ticks) {
			tick := (n + 1) * interval
			w.sleepUntil(tick - 25*time.Second + upTo(45*time.Second))
			switch i := random.IntN(3); random.IntN(5) {
			case 0:
				for i, old := range slices.Clone(replicas) {
					replace(i)
					old.stop()
				}
			case 1:
				replicas[i].crash()
				replace(i)
			case 2:
				outage((*bubble.Link).Cut, upTo(9*time.Minute))
			case 3:
				outage((*bubble.Link).Silence, upTo(time.Minute))
			case 4:
				outage(func(l *bubble.Link) { l.Drop(bubble.ToClient) }, upTo(time.Minute))
			}
			w.sleepUntil(tick + 2*time.Hour)

			w.mu.Lock()
			log, ran := w.log.String(), w.ticks
			w.log.Reset()
			w.ticks = nil
			w.mu.Unlock()
			unrecorded, interrupted := strings.Count(log, "is not recorded"), strings.Count(log, "was interrupted")
			starts, ends := int(started.Swap(0)), int(completed.Swap(0))
			if ends < 1 || ends > 1+unrecorded || starts > ends+interrupted || !slices.Equal(slices.Compact(ran), []time.Duration{tick}) {
				t.Fatalf("tick %v: %d runs of %v began, and %d completed\n%s", tick, starts, ran, ends, log)
			}
			repeats += starts - 1
		}
		if t.Logf("%d ticks, %d repeats", ticks, repeats); repeats == 0 {
			t.Error("no fault has met a run")
		}
	})
}
