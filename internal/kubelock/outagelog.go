package kubelock

import "time"

// reminderPeriod is the time between two lines about the same trouble.
const reminderPeriod = time.Minute

// outageLog decides which results of a repeated call are worth a line in the log. The zero value knows of no outage.
type outageLog struct{ since, loggedAt time.Time }

type outageNews uint8

const (
	noNews outageNews = iota
	outageBegins
	outageLasts
	outageEnds
)

// record takes a result. It returns what to log, and for how long the outage has lasted.
func (o *outageLog) record(hasFailed bool, now time.Time) (news outageNews, lasted string) {
	lasted = now.Sub(o.since).Round(time.Second).String()
	switch isKnown := !o.since.IsZero(); {
	case hasFailed && !isKnown:
		*o = outageLog{since: now, loggedAt: now}
		return outageBegins, "0s"
	case hasFailed && now.Sub(o.loggedAt) >= reminderPeriod:
		o.loggedAt = now
		return outageLasts, lasted
	case !hasFailed && isKnown:
		*o = outageLog{}
		return outageEnds, lasted
	default:
		return noNews, ""
	}
}
