//go:build (long || !race) && !gate

package cronjob

import (
	"fmt"
	"testing"
	"time"
)

func TestChangedScheduleBeginsWithItsDeployment(t *testing.T) {
	for deployed, want := range map[time.Duration][]time.Duration{
		5 * time.Hour:                {3, 9, 24 + 9},
		9*time.Hour + 30*time.Minute: {3, 24 + 9},
		14 * time.Hour:               {3, 24 + 9},
	} {
		t.Run(fmt.Sprint(deployed), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				old := w.start(0, w.dailyJob(3, time.UTC))
				w.sleepUntil(deployed)
				w.start(0, w.dailyJob(9, time.UTC))
				time.Sleep(time.Minute)
				old.stop()
				w.sleepUntil(48 * time.Hour)
				if w.wantRuns(time.Hour, want...); w.hasLogged("missed") {
					t.Error("ticks of the new schedule count as missed before it existed")
				}
			})
		})
	}
}

func TestReplicasInDifferentZonesRunOnceADayAndSaySo(t *testing.T) {
	utc, cet := time.UTC, time.FixedZone("CET", 3600)
	for _, c := range []struct {
		older, newer *time.Location
		hour         time.Duration
	}{{utc, cet, 2}, {cet, utc, 3}} {
		t.Run(c.newer.String(), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				w.start(0, w.dailyJob(3, c.older))
				time.Sleep(time.Second)
				w.start(0, w.dailyJob(3, c.newer))
				w.sleepUntil(52 * time.Hour)
				w.wantRuns(time.Hour, c.hour, 24+c.hour, 48+c.hour)
				if !w.hasLogged(fmt.Sprintf(`"theirZone"=%q`, c.newer)) || !w.hasLogged(fmt.Sprintf(`"ownZone"=%q`, c.older)) {
					t.Error("the log does not name both zones")
				}
			})
		})
	}
}

func TestTicksRunAgainWhenANewScheduleIsRolledBack(t *testing.T) {
	// The canary is there from 0:30 until then. The last of these times is just before a tick.
	for _, gone := range []time.Duration{31 * time.Minute, 150 * time.Minute, 3*time.Hour - time.Second} {
		t.Run(fmt.Sprint(gone), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				r := w.start(0, w.job(hourly, 0))
				w.start(time.Second, w.job(hourly, 0))
				w.sleepUntil(30 * time.Minute)
				canary := w.start(0, w.dailyJob(23, time.UTC))
				w.sleepUntil(gone)
				canary.crash()
				w.sleepUntil(12*time.Hour + time.Minute)
				w.wantRuns(time.Hour, []time.Duration{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}[gone/time.Hour:]...)
				if !w.hasLogged("No replica has the newer schedule any more") || w.hasLogged("missed") || r.status(t).Problem != "" {
					t.Errorf("the status is %+v\n%s", r.status(t), &w.log)
				}
			})
		})
	}
}
