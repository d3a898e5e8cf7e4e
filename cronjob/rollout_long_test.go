//go:build long || !race

package cronjob

import (
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2/server"
)

var zonesAnHourApart = []*time.Location{time.UTC, time.FixedZone("CET", 3600)}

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
