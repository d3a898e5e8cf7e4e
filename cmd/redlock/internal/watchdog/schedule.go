//go:build linux || darwin

package watchdog

import (
	"math"
	"time"
)

const (
	tick  = 100 * time.Millisecond // The clock is checked this often, because timers stop while the machine is suspended.
	sweep = 10 * time.Millisecond  // Processes that must end are checked this often at first.
	tail  = time.Second            // Processes that outlast the command get this time to end by themselves.

	never = time.Duration(math.MaxInt64 / 2)
)

// schedule says when the signals of the watchdog are due. Points of time are durations since boot.
type schedule struct {
	lease time.Duration // The lease ends this long after a renewal.
	grace time.Duration // SIGKILL follows SIGTERM by this time, unless the lease requires it sooner.

	validUntil time.Duration // The lease is valid until this time.
	stopAt     time.Duration // A planned stop began at this time, with SIGTERM for the command alone.
	endedAt    time.Duration // The command ended at this time.
}

// lossAt returns when all processes get SIGTERM, because the lease was not renewed.
func (s schedule) lossAt() time.Duration { return s.validUntil - s.lease/3 }

// leftoversAt returns when the processes that outlast the command get SIGTERM. At a planned stop they keep at least half of the
// remaining grace.
func (s schedule) leftoversAt() time.Duration {
	if s.endedAt == never {
		return never
	}
	return s.endedAt + min(tail, (s.stopAt+s.grace-s.endedAt)/2)
}

// killAt returns when all processes get SIGKILL. The last tenth of the lease is reserved for them to end, even on a busy machine.
func (s schedule) killAt() time.Duration {
	return min(s.validUntil-s.lease/10, min(s.stopAt, s.leftoversAt())+s.grace)
}

// pause returns the time until the next check. For processes that should have ended it grows with the delay, because checks are
// expensive and some processes never end.
func (s schedule) pause(now time.Duration) time.Duration {
	pause := tick
	if late := now - min(s.endedAt, s.killAt()); late >= 0 {
		pause = min(max(sweep, late/10), tick)
	}
	for _, due := range []time.Duration{s.lossAt(), s.leftoversAt(), s.killAt()} {
		if due > now {
			pause = min(pause, due-now)
		}
	}
	return pause
}
