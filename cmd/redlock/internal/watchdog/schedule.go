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

// schedule decides when the signals of the watchdog are due. Points of time are durations since boot. It keeps three rules:
//  1. No process outlives the lease.
//  2. SIGKILL follows the first SIGTERM within the grace, even if the lease is renewed after all.
//  3. Every process gets SIGTERM before SIGKILL, unless the lease leaves no time, or the process starts after the last call.
type schedule struct {
	lease time.Duration // The lease ends this long after a renewal.
	grace time.Duration

	validUntil time.Duration // The lease is valid until this time.
	stopAt     time.Duration // The first SIGTERM was due at this time, and the grace began.
	endedAt    time.Duration // The command ended at this time.

	// SIGTERM goes only to the processes that exist when it becomes due, and not to those that they start to clean up.
	wasDue [3]bool
	// isKilling stays true, so that a late renewal saves no process.
	isKilling bool
	// isLost says that the command had to end because the lease was not renewed.
	isLost bool
}

func newSchedule(lease, grace, validUntil time.Duration) schedule {
	return schedule{lease: lease, grace: grace, validUntil: validUntil, stopAt: never, endedAt: never}
}

// beginGrace records a SIGTERM. Only the first counts.
func (s *schedule) beginGrace(now time.Duration) { s.stopAt = min(s.stopAt, now) }

// advance returns the signals that all processes get now. SIGTERM comes first, and skips the processes that have had it.
func (s *schedule) advance(now time.Duration) (terminates, kills bool) {
	isRunning := s.endedAt == never
	if s.isKilling || now >= s.leaseKillAt() {
		s.isLost = s.isLost || isRunning && s.leaseKillAt() < s.stopAt+s.grace
		s.isKilling = true
		return false, true
	}
	if isRunning && now >= s.lossAt() && s.lossAt() < s.stopAt {
		s.isLost = true
	}
	for i, at := range s.terminateAt() {
		terminates = terminates || now >= at && !s.wasDue[i]
		s.wasDue[i] = now >= at
	}
	if terminates {
		s.beginGrace(now)
	}
	s.isKilling = now >= s.killAt()
	return terminates, s.isKilling
}

// terminateAt returns the times at which all processes get SIGTERM.
func (s *schedule) terminateAt() [3]time.Duration {
	return [...]time.Duration{s.lossAt(), s.leftoversAt(), s.lastCallAt()}
}

// lossAt returns when the lease counts as not renewed.
func (s *schedule) lossAt() time.Duration { return s.validUntil - s.lease/3 }

// leftoversAt returns when the processes that outlast the command must end. They keep at least half of a grace that has begun.
func (s *schedule) leftoversAt() time.Duration {
	if s.endedAt == never {
		return never
	}
	return s.endedAt + min(tail, (s.stopAt+s.grace-s.endedAt)/2)
}

// lastCallAt returns when the command has had its chance to end its own processes. A shell, for example, runs its trap only after its
// foreground program has ended.
func (s *schedule) lastCallAt() time.Duration { return s.stopAt + s.grace - s.grace/6 }

// leaseKillAt reserves the last tenth of the lease for the processes to end, even on a busy machine.
func (s *schedule) leaseKillAt() time.Duration { return s.validUntil - s.lease/10 }

// killAt returns when all processes get SIGKILL.
func (s *schedule) killAt() time.Duration { return min(s.leaseKillAt(), s.stopAt+s.grace) }

// pause returns the time until the next check. For processes that should have ended it grows with the delay, because checks are
// expensive and some processes never end.
func (s *schedule) pause(now time.Duration) time.Duration {
	pause := tick
	if late := now - min(s.endedAt, s.killAt()); late >= 0 {
		pause = min(max(sweep, late/10), tick)
	}
	for _, due := range []time.Duration{s.lossAt(), s.leftoversAt(), s.lastCallAt(), s.killAt()} {
		if due > now {
			pause = min(pause, due-now)
		}
	}
	return pause
}
