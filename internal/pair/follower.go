package pair

import "time"

// Lease is what one read of the Kubernetes Lease shows.
type Lease struct {
	Version  string        // changes with every write of a candidate
	IsHeld   bool          // it names another candidate
	Duration time.Duration // that it states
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
	Unknown   Redis = iota // it has not answered, or it is not the server in the mark
	Free                   // or it has a lock delay
	HasLeader              // it has the term that the Lease names
	HasOther               // it has another term, such as one of another cluster
)

// Step is what a follower does next.
type Step uint8

const (
	Wait  Step = iota // read both stores again later
	Prove             // acquire the lease in Redis and release it, which shows that the leader's copy has ended
	Write             // write the Lease without taking it, for a Trial
	Ask               // ask the leader through Redis to step down, because it alone cannot write the Lease
	Take              // write the Lease over the version that was read last, which begins a term
)

// Follower is what a follower knows. It reads the Lease first and Redis afterwards, so all that it knows of Redis is newer than the
// version of the Lease. The zero value knows nothing.
type Follower struct {
	Lease     Lease
	Unchanged time.Duration // since the answer that has first shown this version
	Answered  time.Duration // the part of that time that lies between two successful reads in a row
	SinceRead time.Duration
	HasFailed bool // the last read of the Lease

	Redis    Redis
	OtherFor time.Duration // for which every read has shown HasOther
	IsProven bool          // the leader no longer lives on Redis

	Trial Trial
}

// Pass lets time pass.
func (f *Follower) Pass(d time.Duration) {
	f.Unchanged += d
	f.SinceRead += d
	if f.Trial.Writes > 0 {
		f.Trial.SinceFirst += d
	}
	if f.Redis == HasOther && f.Lease.Server != "" {
		f.OtherFor += d
	}
}

// NoteLease notes a read of the Lease.
func (f *Follower) NoteLease(l Lease) {
	if l.Version != f.Lease.Version {
		*f = Follower{Lease: l}
		return
	}
	if !f.HasFailed {
		f.Answered += f.SinceRead
	}
	f.SinceRead, f.HasFailed = 0, false
}

// NoteFailure notes that a read of the Lease has failed. The wait for a dead leader goes on.
func (f *Follower) NoteFailure() { f.HasFailed = true }

const missing = "missing"

// NoteMissing notes that there is no Lease. If this follower has seen one, it was deleted, and its leader may still be working. So the
// wait for that leader begins again.
func (f *Follower) NoteMissing(leaseDuration time.Duration) {
	l := f.Lease
	if l.Version != "" && l.Version != missing {
		l.IsHeld, l.Duration = true, max(l.Duration, leaseDuration)
	}
	l.Version = missing
	f.NoteLease(l)
}

// NoteRedis notes a read of Redis. Another term that stays on the marked server for a LeaseDuration is a proof too: a copy that was
// valid when that term began has expired since.
func (f *Follower) NoteRedis(r Redis, server string) {
	if f.Lease.Server != "" && server != f.Lease.Server {
		r = Unknown
	}
	if f.Redis = r; r != HasOther {
		f.OtherFor = 0
	}
	if f.OtherFor > 0 && f.OtherFor >= f.Lease.LeaseDuration {
		f.IsProven = true
	}
}

// NoteProof notes that the step Prove has acquired the lease on this server.
func (f *Follower) NoteProof(server string) {
	if f.Lease.NeedsRedis || server == f.Lease.Server {
		f.IsProven = true
	}
}

// Next returns the next step.
func (f *Follower) Next() Step {
	switch {
	case f.Lease.Version == "" || f.HasFailed:
		return Wait
	case f.IsExpired() && !f.Lease.NeedsRedis:
		return Take
	case f.IsProven && (f.IsExpired() || f.Unchanged >= f.Lease.LeaseDuration):
		return Take
	case f.IsProven || !f.needsProof():
		return Wait
	case f.Redis == Free:
		return Prove
	case f.Redis == HasLeader:
		return f.nextInTrial()
	default:
		return Wait
	}
}

// IsExpired is the rule of client-go: the Lease is released, or has been unchanged for the duration that it states.
func (f *Follower) IsExpired() bool { return !f.Lease.IsHeld || f.Unchanged >= f.Lease.Duration }

// needsProof reports whether a proof would count now. A leader that began with both stores puts its lease back into Redis while its
// Lease is valid, so a proof against it counts only after that.
func (f *Follower) needsProof() bool {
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
