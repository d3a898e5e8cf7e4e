package orlease

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/outage"
)

// Lease is what one read of the Kubernetes Lease shows.
type Lease struct {
	Version  string        // Every write of a candidate changes the version.
	IsHeld   bool          // The Lease names another candidate.
	Duration time.Duration // The Lease states this duration.
	Epoch    uint64

	// Server is the Redis server in the mark, or "" without a mark. LeaseDuration is that of the leader.
	Server        string
	LeaseDuration time.Duration

	// NeedsRedis says that the last term began with both stores. Its leader may live on any Redis, for any time.
	NeedsRedis bool
}

// Redis is what one read of Redis shows.
type Redis uint8

const (
	Unknown   Redis = iota // Redis has not answered, or is not the server in the mark.
	Free                   // Nobody holds the key, though a lock delay may run.
	HasLeader              // Redis has the term that the Lease names.
	HasOther               // Redis has another term, for example from another cluster.
)

// Step is what a follower does next.
type Step uint8

const (
	Wait         Step = iota // Read both stores again later.
	CheckVacancy             // Acquire the key in Redis and release it, which shows that the leader's copy has ended.
	Write                    // Write the Lease without taking it, for a Trial.
	Ask                      // Ask the leader through Redis to step down, because it alone cannot write the Lease.
	Take                     // Write the Lease over the version that was read last, which begins a term.
)

// Follower is what a follower knows. It reads the Lease first and Redis afterwards, so all that it knows of Redis is newer than the
// version of the Lease. The zero value knows nothing.
type Follower struct {
	Lease Lease

	// Unchanged is the time since a read first showed this version. Answered sums the intervals between two successful reads in a
	// row, and a failure does not reset it. SinceRead is the time since the last successful read.
	Unchanged time.Duration
	Answered  time.Duration
	SinceRead time.Duration
	HasFailed bool // The last read of the Lease has failed.

	Redis        Redis
	OtherFor     time.Duration // Every read has shown HasOther for this long.
	HasCopyEnded bool          // The leader's copy in Redis is known to have ended.

	Trial Trial

	Doubt outage.Doubt // It outlasts a version of the Lease.
}

// Pass tells the follower that d has passed.
func (f *Follower) Pass(d time.Duration) {
	f.Unchanged += d
	f.SinceRead += d
	f.Doubt.Pass(d)
	if f.Trial.Writes > 0 {
		f.Trial.SinceFirst += d
	}
	if f.Redis == HasOther && f.Lease.Server != "" {
		f.OtherFor += d
	}
}

// RecordLease records a read of the Lease.
func (f *Follower) RecordLease(l Lease) {
	if l.Version != f.Lease.Version {
		f.recordRenewal()
		*f = Follower{Lease: l, Doubt: f.Doubt}
		return
	}
	if !f.HasFailed {
		f.Answered += f.SinceRead
	}
	f.SinceRead, f.HasFailed = 0, false
}

// RecordFailure records that a read of the Lease has failed. The wait for a dead leader goes on.
func (f *Follower) RecordFailure() { f.HasFailed = true }

const missing = "missing"

// RecordMissing records that there is no Lease. If this follower has seen one, it was deleted, and its leader may still be working. So the
// wait for that leader begins again.
func (f *Follower) RecordMissing(leaseDuration time.Duration) {
	l := f.Lease
	if l.Version != "" && l.Version != missing {
		l.IsHeld, l.Duration = true, max(l.Duration, leaseDuration)
	}
	l.Version = missing
	f.RecordLease(l)
}

// RecordRedis records a read of Redis. If another term has held the key on the marked server for a LeaseDuration, the leader's copy
// must have expired.
func (f *Follower) RecordRedis(r Redis) {
	if f.Redis = r; r != HasOther {
		f.OtherFor = 0
	}
	if f.OtherFor > 0 && f.OtherFor >= f.Lease.LeaseDuration {
		f.HasCopyEnded = true
	}
}

// RecordVacancy records that the step CheckVacancy has acquired the lease. With a mark, that must have been on the marked server.
func (f *Follower) RecordVacancy() { f.HasCopyEnded = true }

// Next returns the next step.
func (f *Follower) Next() Step {
	switch {
	case f.Lease.Version == "" || f.HasFailed:
		return Wait
	case f.IsExpired() && !f.Lease.NeedsRedis:
		return Take
	case f.HasCopyEnded && (f.IsExpired() || f.Unchanged >= f.Lease.LeaseDuration):
		return Take
	case f.HasCopyEnded || !f.needsVacancyCheck():
		return Wait
	case f.Redis == Free:
		return CheckVacancy
	case f.Redis == HasLeader:
		return f.nextInTrial()
	default:
		return Wait
	}
}

// IsExpired is the rule of client-go: the Lease is released, or has been unchanged for the duration that it states.
func (f *Follower) IsExpired() bool { return !f.Lease.IsHeld || f.Unchanged >= f.Lease.Duration }

// needsVacancyCheck reports whether a vacancy check would count now. A leader that began with both stores puts its lease back into Redis
// while its Lease is valid. So after such a leader, the check counts only when the Lease has expired.
func (f *Follower) needsVacancyCheck() bool {
	if f.Lease.NeedsRedis {
		return f.IsExpired()
	}
	return f.Lease.Server != ""
}

// NextDeadline returns the time after which Next may change without news from a store, or limit if that is sooner.
func (f *Follower) NextDeadline(limit time.Duration) time.Duration {
	for _, left := range []time.Duration{f.Lease.LeaseDuration - f.Unchanged, f.Lease.Duration - f.Unchanged, f.untilTrialWrite()} {
		if left > 0 {
			limit = min(limit, left)
		}
	}
	return limit
}
