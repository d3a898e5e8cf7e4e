//go:build linux || darwin

package watchdog

import (
	"errors"
	"math/rand/v2"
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
		due.beginGrace(due.leftoversAt())
		if loss, leftovers, kill := due.lossAt(), due.leftoversAt(), due.killAt(); loss != c.loss || leftovers != c.leftovers || kill != c.kill {
			t.Errorf("%s: %v, %v and %v, want %v, %v and %v", name, loss, leftovers, kill, c.loss, c.leftovers, c.kill)
		}
		if pause := due.pause(c.kill - time.Millisecond); pause <= 0 || pause > time.Millisecond {
			t.Errorf("%s: a millisecond before SIGKILL, the watchdog sleeps for %v", name, pause)
		}
	}
}

func TestRandomEventsKeepTheThreeRules(t *testing.T) {
	for seed := range uint64(3000) {
		if err := playSchedule(rand.New(rand.NewPCG(seed, 0))); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// playSchedule draws renewals, outages, a stop, an exit and new workers. The workers ignore SIGTERM.
func playSchedule(r *rand.Rand) error {
	const lease = 15 * time.Second
	upTo := func(d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }
	grace := []time.Duration{0, time.Second, 30 * time.Second}[r.IntN(3)]
	s, stopAt, exitAt := newSchedule(lease, grace, lease), upTo(3*time.Minute), upTo(3*time.Minute)
	firstSIGTERM := never
	var renewAt, unwarnedSince time.Duration // The oldest worker without a SIGTERM has started at unwarnedSince.
	for now := time.Duration(0); ; now += s.pause(now) {
		if now >= renewAt {
			s.validUntil, renewAt = now+lease, now+2*time.Second
			if r.IntN(8) == 0 {
				renewAt += upTo(lease)
			}
		}
		if now >= stopAt {
			s.beginGrace(now)
			firstSIGTERM = min(firstSIGTERM, now)
		}
		if now >= exitAt {
			s.endedAt = min(s.endedAt, now)
		}
		if r.IntN(20) == 0 {
			unwarnedSince = min(unwarnedSince, now)
		}
		terminates, kills := s.advance(now)
		if terminates {
			firstSIGTERM, unwarnedSince = min(firstSIGTERM, now), never
		}
		leaseLeavesTime := now < s.validUntil-lease/10
		switch {
		case !kills && !leaseLeavesTime:
			return errors.New("a process may outlive the lease")
		case now > firstSIGTERM+grace:
			return errors.New("SIGKILL has not followed SIGTERM within the grace")
		case kills && leaseLeavesTime && unwarnedSince <= now-grace/6:
			return errors.New("a process gets SIGKILL without SIGTERM")
		case kills && leaseLeavesTime && now < firstSIGTERM+grace:
			return errors.New("SIGKILL comes before the end of the grace")
		case kills:
			return nil
		}
	}
}
