package kubeapi

import "time"

// hasOutage reports whether all requests of this kind would fail now.
func (h history) hasOutage(kind Kind, now time.Time) bool {
	isSilent := h.silence.hasRead && now.Sub(h.silence.since) > h.allow(maxSilence)
	return h.isAway || isSilent || kind == Write && h.writesFail
}

// allow returns d, or more for a server that is known to be slow.
func (h history) allow(d time.Duration) time.Duration { return max(d, 2*h.latency) }

// isStarting reports whether the server has just returned, and so may not serve every resource yet.
func (h history) isStarting(now time.Time) bool { return now.Sub(h.backAt) < startTime }

// untrustedFor returns for how long credentials that have worked before have been useless.
func (h history) untrustedFor() time.Duration {
	if !h.hasAnswered {
		return 0
	}
	return h.lastUntrusted.Sub(h.firstUntrusted)
}

// patience returns after how long a connection that serves nothing is closed. It returns false if a new one would not help.
func (h history) patience() (time.Duration, bool) {
	return h.allow(firstPatience << min(h.silence.reconnects, 2)), h.silence.hasRead && h.untrustedFor() == 0
}

// nextProbe returns when the next probe is due if no request waits, and false if none is needed. With a Lease, its requests take the
// place of probes for as long as they are answered.
func (h history) nextProbe(hasLease, hasWatch bool) (time.Time, bool) {
	switch {
	case !hasLease || h.silence.hasFailed || h.isAway:
		return h.askedAt.Add(probePeriod), true
	case !h.silence.since.IsZero():
		return later(h.askedAt, h.silence.since).Add(probePeriod), true
	default:
		return later(h.askedAt, h.answeredAt).Add(maxLeaseGap), hasWatch
	}
}
