//go:build (long || !race) && !gate

package cronjob

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2/server"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

var zoneSeeds = flag.Int("zones.seeds", 4, "how many pairs of replicas TestReplicasInTwoZonesAgreeHoweverTheyStart draws")

var zonesAnHourApart = []*time.Location{time.UTC, time.FixedZone("CET", 3600)}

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

func TestReplicasInTwoZonesAgreeWithoutTheirChannel(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.forbidChannels()
		older := w.start(0, w.dailyJob(3, zonesAnHourApart[0]))
		time.Sleep(20 * time.Second)
		w.start(0, w.dailyJob(3, zonesAnHourApart[1]))
		w.wantOneZone(older, 1)
	})
}

// wantOneZone checks that a daily job keeps the hour of its first tick, and that the log reports the other zone.
func (w *world) wantOneZone(r *replica, days int) {
	w.t.Helper()
	w.sleepUntil(time.Hour)
	hour := r.lastRun(w.t).Next.Sub(w.midnight) / time.Hour
	var want []time.Duration
	for day := range time.Duration(days) {
		want = append(want, 24*day+hour)
		w.sleepUntil((24*day + 4) * time.Hour)
	}
	w.wantRuns(time.Hour, want...)
	if !w.hasLogged(errOtherSchedule.Error()) {
		w.t.Error("the log does not say that the schedules differ")
	}
	if w.hasLogged("No replica has the newer schedule") {
		w.t.Error("a replica has taken the other for gone")
	}
}

// forbidChannels refuses subscriptions, as Redis 7 does for a new user.
func (w *world) forbidChannels() {
	for _, s := range w.servers {
		s.Server().SetPreHook(func(peer *server.Peer, command string, _ ...string) bool {
			isRefused := strings.HasSuffix(command, "SUBSCRIBE")
			if isRefused {
				peer.WriteError("NOPERM No permissions to access a channel")
			}
			return isRefused
		})
	}
}
