package orlease

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/outage"
)

// Trial decides when a follower asks a leader to step down that lives on Redis and does not renew the Lease. That helps only if the
// follower can write while the leader cannot. So the follower writes the Lease twice, and leaves the leader time in between: after an
// outage that both have shared, either may be the first to write. A dry run would pass while etcd is full.
//
// On an overloaded server, any follower has luck twice sooner or later. So a follower whose own requests
// have failed or been slow waits for outage.Patience more, and again after each failed write.
//
// The zero Trial has not begun. A new version of the Lease ends it.
type Trial struct {
	Writes     int           // This many writes in a row went well.
	SinceFirst time.Duration // The time counts from when the first of those writes was sent.
	NotBefore  time.Duration // After a write that went badly, Follower.Answered must reach this.
}

// isSlow reports whether a request shows an overloaded server. Kubernetes aims to answer 99% of them
// within a second. With a short lease, a request that had to be resent must count as slow.
func (f *Follower) isSlow(took time.Duration) bool {
	return took >= min(max(f.Lease.LeaseDuration/4, time.Second), 2*time.Second)
}

// renewDeadline is when client-go's leader would have given up.
func (f *Follower) renewDeadline() time.Duration { return f.Lease.LeaseDuration * 2 / 3 }

// trialStart is for how long the API server must have shown an unchanged Lease.
func (f *Follower) trialStart() time.Duration {
	if f.Doubt.Lasts() {
		return max(f.renewDeadline()+outage.Patience, f.Trial.NotBefore)
	}
	return f.renewDeadline()
}

// trialLength is the time between the two writes, in which the leader tries at least once.
func (f *Follower) trialLength() time.Duration { return f.Lease.LeaseDuration - f.renewDeadline() }

// RecordReadTime records how a read of the Lease went. A new doubt ends a trial that has begun.
func (f *Follower) RecordReadTime(isAnswered bool, took time.Duration) {
	f.Doubt.RecordRead(isAnswered && !f.isSlow(took))
	if f.Answered < f.trialStart() {
		f.Trial.Writes = 0
	}
}

// RecordWrite records the result of the step Write, which took this long. A slow write counts if the
// follower has waited already, so that a server which stays slow does not protect a leader for ever.
func (f *Follower) RecordWrite(isConfirmed bool, took time.Duration) {
	hasWaited := f.Doubt.Lasts() || f.Trial.NotBefore > 0
	switch {
	case !isConfirmed || f.isSlow(took) && !hasWaited:
		f.Doubt.Record(false)
		f.Trial = Trial{NotBefore: f.Answered + outage.Patience}
	case f.Trial.Writes == 0:
		f.Trial.Writes, f.Trial.SinceFirst = 1, took
	default:
		f.Trial.Writes++
	}
}

// recordRenewal is called before a new version of the Lease replaces the old. A late renewal shows
// that the trouble goes on. If only writes fail, a follower that waits has no other sign of that.
func (f *Follower) recordRenewal() {
	isFirstRead := f.Lease.Version == ""
	if !isFirstRead && f.Answered >= f.renewDeadline() {
		f.Doubt.Prolong()
	}
}

// nextInTrial returns the next step while Redis shows the leader.
func (f *Follower) nextInTrial() Step {
	switch {
	case f.Answered < f.trialStart():
		return Wait
	case f.Trial.Writes >= 2:
		return Ask
	case f.Trial.Writes == 0 || f.Trial.SinceFirst >= f.trialLength():
		return Write
	default:
		return Wait
	}
}

// untilTrialWrite returns the time until the next write of a trial, or 0 or less if none is ahead.
func (f *Follower) untilTrialWrite() time.Duration {
	switch {
	case f.Redis != HasLeader:
		return 0
	case f.Trial.Writes == 0:
		return f.trialStart() - f.Answered - f.SinceRead
	default:
		return f.trialLength() - f.Trial.SinceFirst
	}
}
