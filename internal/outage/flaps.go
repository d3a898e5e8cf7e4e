package outage

import "time"

// settleTime is how long the last line may name the wrong state.
const settleTime = 10 * time.Second

// Flaps limits the lines about a check that keeps changing its state. A single outage gets a line
// at once at each end. A check that flaps gets about one a minute, and one when it has settled in
// another state than the last line names. The zero value is passing.
type Flaps struct {
	isFailing bool

	// changes and outages count since the last line. An outage counts when it begins.
	changes, outages int

	loggedAt, changedAt time.Time
	// awaitsRecovery says that the last line has announced a single outage.
	awaitsRecovery bool
}

// Record takes a result, and reports whether to log the current state.
func (f *Flaps) Record(hasFailed bool, now time.Time) (isDue bool) {
	if hasFailed != f.isFailing {
		f.changes++
		f.changedAt = now
		if f.isFailing = hasFailed; hasFailed {
			f.outages++
		}
	}
	isLogOutdated := f.changes%2 == 1 && now.Sub(f.changedAt) >= settleTime
	return f.HasNews() && (f.awaitsRecovery || isLogOutdated || now.Sub(f.loggedAt) >= reminderPeriod)
}

// HasNews reports whether the state has changed since the last line, even if it has changed back.
func (f *Flaps) HasNews() bool { return f.changes > 0 }

// Take records a line. It returns how many outages have begun since the line before.
func (f *Flaps) Take(now time.Time) (outages int) {
	outages = f.outages
	*f = Flaps{isFailing: f.isFailing, loggedAt: now, awaitsRecovery: f.isFailing && f.changes == 1}
	return outages
}
