package election

import (
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/outage"
)

// sighting decides for how long a follower that cannot read Redis still names the last leader.
type sighting struct {
	last     candidate.Holder // The last successful read has shown this holder.
	failures outage.Streak
}

// record takes the result of a read, and reports whether h says who leads. A failed read has the zero Holder, which means nobody. It
// counts once the reads have failed for a whole lease: if Redis is away, the last leader's lease has ended by then.
//
// The end of the TTL that was read is too early. A follower reads at that very moment, so one lost reply would hide a leader that renews.
func (s *sighting) record(h candidate.Holder, err error) (isKnown bool) {
	failingFor := s.failures.Record(err != nil)
	switch {
	case err == nil:
		s.last = h
		return true
	case !s.last.Held() || s.last.IsCopy: // A leader with OrLease outlives its copy in Redis.
		return false
	default:
		return failingFor >= max(s.last.LeaseDuration(), s.last.TTL) // A plain lock states no LeaseDuration.
	}
}
