//go:build linux || darwin

package watchdog

import (
	"testing"
	"time"
)

func TestDeadlines(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		grace, validUntil, stopAt, endedAt time.Duration
		loss, leftovers, kill              time.Duration
	}{
		"ByTheLease":               {5 * s, 100 * s, never, never, 90 * s, never, 97 * s},
		"ByStop":                   {5 * s, 100 * s, 80 * s, never, 90 * s, never, 85 * s},
		"ByStopWithLongGrace":      {60 * s, 100 * s, 80 * s, never, 90 * s, never, 97 * s},
		"WithoutALeaseAnyMore":     {60 * s, 0, 80 * s, never, -10 * s, never, -3 * s},
		"AfterTheCommand":          {5 * s, 100 * s, never, 80 * s, 90 * s, 81 * s, 86 * s},
		"AfterAStoppedCommand":     {5 * s, 100 * s, 80 * s, 82 * s, 90 * s, 83 * s, 85 * s},
		"AfterACommandWithNoGrace": {s, 100 * s, 80 * s, 80 * s, 90 * s, 80*s + s/2, 81 * s},
		"AfterTheCommandAtALoss":   {60 * s, 100 * s, never, 97*s - 1, 90 * s, 98*s - 1, 97 * s},
	} {
		due := schedule{lease: 30 * s, grace: c.grace, validUntil: c.validUntil, stopAt: c.stopAt, endedAt: c.endedAt}
		if loss, leftovers, kill := due.lossAt(), due.leftoversAt(), due.killAt(); loss != c.loss || leftovers != c.leftovers || kill != c.kill {
			t.Errorf("%s: %v, %v and %v, want %v, %v and %v", name, loss, leftovers, kill, c.loss, c.leftovers, c.kill)
		}
		if pause := due.pause(c.kill - time.Millisecond); pause <= 0 || pause > time.Millisecond {
			t.Errorf("%s: a millisecond before SIGKILL, the watchdog sleeps for %v", name, pause)
		}
	}
}
