package orlease

import "time"

// Validity is for how long each of a leader's confirmations still counts. Each is measured from before its request was sent.
type Validity struct {
	Lease time.Duration // A write of the Lease counts for the LeaseDuration.
	Mark  time.Duration // A marked write counts for the duration that it states, until a write with another mark or none is sent.
	Copy  time.Duration // The copy that the mark names counts for the LeaseDuration from its last renewal.
}

// Left returns for how long the term still lasts. Once that has been zero or less, the term is over for good.
func (v Validity) Left() time.Duration { return max(v.Lease, min(v.Mark, v.Copy)) }

// CopyID numbers the copies of one term in Redis, from 1. A copy that is lost never comes back: the leader stores the next one.
type CopyID int

// NoCopy means that the leader has no copy that it could mark. A copy on a server without an ID counts as none.
const NoCopy CopyID = 0

// Leader is what a leader knows before it writes the Lease.
type Leader struct {
	Marked CopyID // The last write that the leader has sent names this copy.
	Held   CopyID // This copy is valid now.

	RedisAnswers   bool // Redis has confirmed the last renewal in time.
	APIHasAnswered bool // The API server has confirmed a write a moment ago.
}

// NextMark returns the copy that the next write names. If that differs from Marked, the leader must stop counting on its mark before it
// sends the write: the write may be executed although its answer is lost.
func (l Leader) NextMark() CopyID {
	// While neither store answers, the mark stays: the marked copy may be all that keeps the term valid.
	keepsSilentCopy := l.Held == l.Marked && !l.APIHasAnswered
	if l.RedisAnswers || keepsSilentCopy {
		return l.Held
	}
	return NoCopy
}
