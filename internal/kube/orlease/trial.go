package orlease

import "time"

// Trial decides when a follower asks a leader to step down that lives on Redis and does not renew the Lease. That helps only if the
// follower can write while the leader cannot. So the follower writes the Lease twice, and leaves the leader time in between: after an
// outage that both have shared, either may be the first to write. A dry run would pass while etcd is full.
//
// The zero Trial has not begun. A new version of the Lease ends it.
type Trial struct {
	Writes     int           // This many writes in a row were confirmed.
	SinceFirst time.Duration // The time counts from when the first of those writes was sent.
}

// trialStart is for how long the API server must have shown an unchanged Lease. client-go's leader would have given up by then.
func (f *Follower) trialStart() time.Duration { return f.Lease.LeaseDuration * 2 / 3 }

// trialLength is the time between the two writes, in which the leader tries at least once.
func (f *Follower) trialLength() time.Duration { return f.Lease.LeaseDuration - f.trialStart() }

// RecordWrite records the result of the step Write, which took this long.
func (f *Follower) RecordWrite(isConfirmed bool, took time.Duration) {
	switch {
	case !isConfirmed:
		f.Trial = Trial{}
	case f.Trial.Writes == 0:
		f.Trial = Trial{Writes: 1, SinceFirst: took}
	default:
		f.Trial.Writes++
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
