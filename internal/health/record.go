package health

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/outage"
)

// clearingPasses is how many passes in a row make the next failure an isolated one. Such a failure
// causes no doubt, so that a follower that rarely fails still replaces a leader that mostly does.
const clearingPasses = 5

// Record sums up the results of a check.
type Record struct {
	Doubt     outage.Doubt
	PassedFor time.Duration // Each check that passes adds its period.

	passesToClear int
}

func (r *Record) add(hasPassed bool, period time.Duration) {
	r.Doubt.Pass(period)
	r.Doubt.Record(hasPassed || r.passesToClear == 0)
	if hasPassed {
		r.PassedFor += period
		r.passesToClear = max(r.passesToClear-1, 0)
	} else {
		r.passesToClear = clearingPasses
	}
}
