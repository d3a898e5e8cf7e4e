package election

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/outage"
)

// sighting decides for how long a follower that cannot read Redis still names the last leader.
type sighting struct {
	lease    time.Duration // The last successful read has shown a leader whose term ends this long after Redis goes away, or else it is 0.
	failures outage.Streak
}

// record takes the result of a read, and reports whether h says who leads. A failed read has the zero Holder, which means nobody. It
// counts once the reads have failed for a whole lease: if Redis is away, the last leader's lease has ended by then.
//
// The end of the TTL that was read is too early. A follower reads at that very moment, so one lost reply would hide a leader that renews.
func (s *sighting) record(h candidate.Holder, err error) (isKnown bool) {
	failingFor := s.failures.Record(err != nil)
	if err != nil {
		return s.lease > 0 && failingFor >= s.lease
	}
	s.lease = 0
	if h.Held() && !h.IsCopy { // A leader with OrLease outlives its copy in Redis.
		s.lease = max(h.LeaseDuration(), h.TTL) // A plain lock states no LeaseDuration.
	}
	return true
}
