package kubeapi

import "time"

// Kind says whether a request reads or writes. A full etcd or an admission webhook stops writes alone.
type Kind uint8

const (
	Read Kind = iota
	Write
)

// outcome is what the result of a request shows about the API server.
type outcome uint8

const (
	served       outcome = iota // The server has carried the request out, or has found a conflict or no object.
	denied                      // The server works, but refuses this request, as an admission webhook may.
	unauthorized                // The server refuses the credentials.
	failed                      // There is no answer, or its status is 500 or more.
)

// history sums up the recent answers to the election's own requests. A zero time means that its condition does not hold.
type history struct {
	// answeredAt is when the server last served or denied a request.
	answeredAt time.Time

	// silentSince is when the first request was sent after answeredAt. hasTriedRead says that one of those
	// requests was a read, and hasFailed that one of them has failed.
	silentSince             time.Time
	hasTriedRead, hasFailed bool

	// isAway says that a read has failed since silentSince. That is an outage.
	isAway bool

	// backSince is the time of the first answer after an outage, until the server says that it is ready.
	backSince time.Time

	// writesFail says that the last write of the Lease was not served.
	writesFail bool

	// Every result from firstUnauthorized to lastUnauthorized, the latest one, was a 401.
	firstUnauthorized, lastUnauthorized time.Time

	// isInDoubt says for each Kind that a request of the program has failed, and that none of our own has ended since.
	isInDoubt [2]bool
	doubtedAt [2]time.Time

	// hasStaleCache says that etcd was restored while this process had a watch.
	hasStaleCache bool

	probedAt, reconnectedAt time.Time
}

func (h history) hasAnswered() bool { return !h.answeredAt.IsZero() }

func (h *history) recordSend(kind Kind, now time.Time) {
	if h.silentSince.IsZero() {
		h.silentSince = now
	}
	if kind == Read {
		h.hasTriedRead = true
	}
}

func (h *history) recordResult(kind Kind, o outcome, sent, now time.Time) {
	h.isInDoubt[kind] = false
	if kind == Write {
		h.writesFail = o != served
	}
	if o == failed && sent.Before(h.answeredAt) { // A later answer has overtaken this request.
		return
	}
	h.recordCredentials(o, now)
	if o == served || o == denied {
		h.recordAnswer(now)
		return
	}
	h.recordSend(kind, now) // Another request may have ended the silence meanwhile.
	h.hasFailed = true
	if kind == Read {
		h.isAway, h.backSince = true, time.Time{}
	}
}

func (h *history) recordAnswer(now time.Time) {
	if h.isAway {
		h.backSince = now
	}
	h.answeredAt, h.silentSince = now, time.Time{}
	h.hasTriedRead, h.hasFailed, h.isAway = false, false, false
}

func (h *history) recordCredentials(o outcome, now time.Time) {
	switch {
	case o != unauthorized:
		h.firstUnauthorized, h.lastUnauthorized = time.Time{}, time.Time{}
	case h.firstUnauthorized.IsZero():
		h.firstUnauthorized, h.lastUnauthorized = now, now
	default:
		h.lastUnauthorized = now
	}
}

// recordDoubt takes the failure of a request of the program, and reports whether that is worth a check. Checks are rare, so that
// requests which always fail are neither slowed nor doubled.
func (h *history) recordDoubt(kind Kind, d Durations, now time.Time) bool {
	if now.Sub(h.doubtedAt[kind]) < d.RetryPeriod {
		return false
	}
	h.isInDoubt[kind], h.doubtedAt[kind] = true, now
	return true
}
