package kubeapi

import "time"

// Durations are those of the election.
type Durations struct{ LeaseDuration, RetryPeriod time.Duration }

// deadline is about as long as client-go's leader goes on without an answer: 10s by default.
func (d Durations) deadline() time.Duration { return d.LeaseDuration * 2 / 3 }

// timeout bounds a request. A write has longer, because an admission webhook that hangs costs it 10s by default.
func (d Durations) timeout(kind Kind) time.Duration {
	if kind == Write {
		return d.LeaseDuration
	}
	return d.deadline()
}

// shortPause is the time between two probes while requests wait.
func (d Durations) shortPause() time.Duration { return min(d.RetryPeriod/4, 500*time.Millisecond) }

// verdict is what the process does. Each verdict from wait on includes the ones before it, except that endTerm closes no connection.
type verdict uint8

const (
	fine      verdict = iota
	wait              // A request that has failed waits, because others would fail too.
	makeWay           // This replica cannot work, so one that can ranks higher.
	reconnect         // A new connection may reach another server.
	endTerm           // Only a new process can work again.
)

// judge returns the verdict for requests of this kind.
func judge(h history, kind Kind, d Durations, now time.Time) verdict {
	var silence time.Duration
	if h.hasTriedRead { // Writes alone say nothing of the connection.
		silence = now.Sub(h.silentSince)
	}
	switch {
	case h.hasStaleCache:
		return endTerm
	case h.hasAnswered() && h.lastUnauthorized.Sub(h.firstUnauthorized) >= d.deadline():
		return endTerm
	case min(silence, now.Sub(h.reconnectedAt)) >= d.deadline():
		return reconnect
	case h.isAway || silence > d.RetryPeriod*5/4: // Probes overlap, so even a slow server answers once per RetryPeriod.
		return makeWay
	case h.isStarting(d, now) || kind == Write && h.writesFail:
		return wait
	default:
		return fine
	}
}

// isStarting reports whether the server answers again, but may not serve every resource yet. That ends after a while, because /readyz
// can fail for reasons that do not concern this process.
func (h history) isStarting(d Durations, now time.Time) bool {
	return now.Sub(h.backSince) < d.deadline()
}

// demand says what depends on probes at present.
type demand struct {
	hasLease bool // The requests for the Lease take the place of regular probes.
	waiters  int
	probes   int // This many probes have no result yet.
}

// nextProbe returns when the next probe is due, and false if none is needed.
func nextProbe(h history, need demand, d Durations, now time.Time) (time.Time, bool) {
	regular := h.probedAt.Add(d.RetryPeriod)
	isUrgent := need.waiters > 0 && (h.isAway || h.isStarting(d, now))
	switch {
	case isUrgent && need.probes == 0:
		return h.probedAt.Add(d.shortPause()), true
	case h.isInDoubt[Read] && need.probes == 0:
		return now, true
	case isUrgent || h.hasFailed || !need.hasLease:
		return regular, true
	case h.silentSince.IsZero():
		return time.Time{}, false
	case h.silentSince.After(h.probedAt):
		return h.silentSince.Add(d.RetryPeriod), true
	default:
		return regular, true
	}
}
