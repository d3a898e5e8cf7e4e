// Package boottime measures elapsed time, including the time in which the machine was suspended.
//
// Go's monotonic clock stops while a Linux or macOS machine is suspended, but keys on a Redis server continue to expire. So
// leases are measured with a clock that continues: CLOCK_BOOTTIME on Linux, CLOCK_MONOTONIC_RAW (mach_continuous_time) on
// macOS. On other systems only Go's monotonic clock is used.
//
// In a testing/synctest bubble only the bubble's clock is used.
package boottime

import "time"

// Instant is a moment on the clocks of this machine. The zero Instant is infinitely long ago.
type Instant struct {
	mono time.Time     // with Go's monotonic reading
	boot time.Duration // since boot, including suspend; 0 if unknown
}

// Now returns the present moment.
func Now() Instant {
	now := Instant{mono: time.Now()}
	if !inBubble(now.mono) {
		now.boot, _ = read(sinceBoot)
	}
	return now
}

// inBubble reports whether now was read in a bubble, whose clock starts in the year 2000. If the machine's own clock may be that
// early, it is compared with the kernel's.
func inBubble(now time.Time) bool {
	if now.Unix() > year2020 {
		return false
	}
	wall, ok := read(realtime)
	return !ok || (wall-time.Duration(now.UnixNano())).Abs() > time.Minute
}

const year2020 = 1577836800 // in seconds since 1970

// Elapsed returns the time since i, by the clock that shows more. It is negative if i is in the future.
func (i Instant) Elapsed() time.Duration { return Now().Sub(i) }

// Suspended returns how long the machine has been suspended since i. Its error is the time between two readings of a clock.
func (i Instant) Suspended() time.Duration {
	if i.boot == 0 {
		return 0
	}
	boot, _ := read(sinceBoot)
	return max(0, boot-i.boot-time.Since(i.mono))
}

// Sub returns the time from j to i, by the clock that shows more. The zero Instant is infinitely long ago.
func (i Instant) Sub(j Instant) time.Duration {
	d := i.mono.Sub(j.mono)
	if i.boot != 0 && j.boot != 0 {
		d = max(d, i.boot-j.boot)
	}
	return d
}

// SinceBoot returns the time from the start of the machine to i, including suspend. All processes of the machine can compare
// it. ok is false in a bubble, and on systems without such a clock.
func (i Instant) SinceBoot() (d time.Duration, ok bool) { return i.boot, i.boot != 0 }

// Mono returns i by Go's monotonic clock alone, for timers.
func (i Instant) Mono() time.Time { return i.mono }

// Add returns the moment d after i.
func (i Instant) Add(d time.Duration) Instant {
	i.mono = i.mono.Add(d)
	if i.boot != 0 {
		i.boot += d
	}
	return i
}

// After reports whether i comes later than j.
func (i Instant) After(j Instant) bool {
	if i.boot != 0 && j.boot != 0 {
		return i.boot > j.boot
	}
	return i.mono.After(j.mono)
}

// Until returns the time until i. It is negative if i has passed.
func (i Instant) Until() time.Duration { return -i.Elapsed() }

// Time returns i as a time.Time that can be compared with time.Now. The time of suspends since i is subtracted, because Go's
// clock does not include it.
func (i Instant) Time() time.Time {
	if s := i.Suspended(); s > time.Millisecond { // less can be the time between two readings
		return i.mono.Add(-s)
	}
	return i.mono
}
