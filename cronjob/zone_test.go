//go:build unix

package cronjob

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// Go reads TZ once, so each value needs a process. A name that no database has fails to load as any name does without tzdata.
func TestZoneThatGoCannotLoadIsLogged(t *testing.T) {
	const inChild, unknown = "CRONJOB_TEST_ZONE", "Europe/Nowhere"
	if os.Getenv(inChild) == "" {
		for _, tz := range []string{unknown, "Europe/Berlin", "UTC0"} {
			child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
			child.Env = append(os.Environ(), inChild+"=1", "TZ="+tz)
			if out, err := child.CombinedOutput(); err != nil {
				t.Errorf("with TZ=%s: %v\n%s", tz, err, out)
			}
		}
		return
	}
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(Every(time.Hour), 0))
		setOn(t, w.dailyJob(3, time.UTC), r)
		if w.hasLogged("tzdata") {
			t.Error("a job that does not need the local zone complains of it")
		}
		setOn(t, w.dailyJob(3, nil), r)
		setOn(t, w.dailyJob(4, nil), r)
		r.stop()

		want := 0
		if os.Getenv("TZ") == unknown {
			want = 1
		}
		if got := strings.Count(w.log.String(), "add tzdata"); got != want {
			t.Errorf("the log names tzdata %d times, want %d:\n%s", got, want, &w.log)
		}
	})
}
