//go:build long || !race

package cronjob

import (
	"testing"
	"time"
)

func TestLogNamesTheTickThatIsLostWithTheOnlyReplicaAndTheDataOfRedis(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		const lostTick = `"previousTick"="2000-01-01 03:00:00 +0000 UTC"`
		job := w.dailyJob(3, time.UTC)
		w.start(0, job).stop()
		for _, server := range w.servers {
			server.FlushAll()
		}
		w.sleepUntil(3*time.Hour + 10*time.Minute)
		w.log.Reset()
		r := w.start(0, job)
		time.Sleep(time.Minute)
		r.stop()
		if !w.hasLogged("Redis has no record") || !w.hasLogged(lostTick) {
			t.Errorf("the log does not name the tick:\n%s", &w.log)
		}

		w.log.Reset()
		w.start(0, job)
		w.sleepUntil(28 * time.Hour)
		if w.wantRuns(time.Hour, 24+3); w.hasLogged("no record") {
			t.Errorf("Redis has the record, and the log is:\n%s", &w.log)
		}
	})
}
