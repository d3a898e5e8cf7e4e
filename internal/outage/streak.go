package outage

import "time"

// Streak measures failures in a row. The zero value knows of none.
type Streak struct{ since time.Time }

// Record takes a result. It returns the time since the first of the failures in a row, or zero after a success.
func (s *Streak) Record(hasFailed bool) (failingFor time.Duration) {
	if !hasFailed {
		*s = Streak{}
		return 0
	}
	if s.since.IsZero() {
		s.since = time.Now()
	}
	return time.Since(s.since)
}
