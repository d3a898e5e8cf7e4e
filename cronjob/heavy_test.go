//go:build long && !gate

package cronjob

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

var zoneSeeds = flag.Int("zones.seeds", 4, "how many pairs of replicas TestReplicasInTwoZonesAgreeHoweverTheyStart draws")

func TestReplicasInTwoZonesAgreeHoweverTheyStart(t *testing.T) {
	for seed := range *zoneSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				random := rand.New(rand.NewPCG(uint64(seed), 0))
				draw := func(from ...time.Duration) time.Duration { return from[random.IntN(len(from))] }
				gap := draw(0, time.Microsecond, time.Second, 10*time.Second)
				ahead := -gap // Both clocks show the same time at the start.
				if seed%4 >= 2 {
					ahead = draw(-5*time.Second, 0, 5*time.Second)
				}

				job := w.job(daily(3), draw(0, time.Second, 2*time.Minute))
				job.TimeZone = zonesAnHourApart[seed%2]
				first := w.start(0, job)
				time.Sleep(gap)
				job.TimeZone = zonesAnHourApart[1-seed%2]
				second := w.start(ahead, job)
				for _, r := range []*replica{first, second} {
					r.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, draw(0, time.Millisecond, 5*time.Millisecond)) })
				}
				w.wantOneZone(first, 3)
			})
		})
	}
}
