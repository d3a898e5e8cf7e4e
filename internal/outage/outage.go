// Package outage follows the results of a repeated call: for how long it has failed, whether it
// has been reliable of late, and which results are worth a line in the log.
package outage

import "time"

// reminderPeriod is the time between two lines about the same outage.
const reminderPeriod = time.Minute

// Tracker follows the results of one call. The zero value knows of no outage.
type Tracker struct{ since, loggedAt time.Time }

// News says what to log.
type News uint8

const (
	NoNews News = iota
	Begins
	Lasts
	Ends
)

// Record takes a result. It returns what to log, and for how long the outage has lasted.
func (t *Tracker) Record(hasFailed bool, now time.Time) (news News, lasted string) {
	lasted = now.Sub(t.since).Round(time.Second / 10).String()
	switch isKnown := !t.since.IsZero(); {
	case hasFailed && !isKnown:
		*t = Tracker{since: now, loggedAt: now}
		return Begins, "0s"
	case hasFailed && now.Sub(t.loggedAt) >= reminderPeriod:
		t.loggedAt = now
		return Lasts, lasted
	case !hasFailed && isKnown:
		*t = Tracker{}
		return Ends, lasted
	default:
		return NoNews, ""
	}
}
