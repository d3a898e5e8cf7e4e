package kubeapi

import "time"

// These times do not depend on the durations of an election. A long lease must not slow a recovery, and a short one must not break the
// connection to a slow server.
const (
	// pace is the time between two attempts while requests wait, however many those are.
	pace = 500 * time.Millisecond

	// probePeriod is the time between two probes otherwise. Probes overlap, so even a slow server answers one in each period.
	probePeriod = 2 * time.Second

	// maxLeaseGap is how long informers go without a probe if the Lease has a long RetryPeriod. The default one leaves no such gap.
	maxLeaseGap = 5 * time.Second

	// maxSilence is how long a working server may leave all requests unanswered.
	maxSilence = probePeriod + pace

	// A connection that serves nothing is closed after firstPatience. That time doubles up to maxPatience while closing does not help,
	// because the server may only be very slow.
	firstPatience, maxPatience = 10 * time.Second, 40 * time.Second

	// startTime is how long a server that has returned may deny requests because it has not loaded its roles and resources yet.
	startTime = 10 * time.Second

	// maxWait bounds the wait of every request but a watch that can be cancelled, so that its worker can go on with other work.
	maxWait = 15 * time.Second
)

// trip is one round trip.
type trip struct {
	kind   Kind
	number uint64 // Trips are numbered in the order in which they are sent.
	sentAt time.Time

	// isOwn marks a probe or a request for the Lease. Only their failures count, because a request of the program may fail for one
	// resource or one webhook.
	isOwn bool

	// isCached marks a request that the server may serve without etcd, such as a watch or a TokenReview.
	isCached bool
}

// history sums up the recent round trips. A zero time means that its condition does not hold.
type history struct {
	// trips counts the requests that were sent, and results those whose result can decide a check.
	trips, results uint64

	// lastServed has for each Kind the number of the latest trip which has shown that such requests work.
	lastServed [2]uint64

	hasAnswered bool

	// answeredAt is the time of the last answer that needed etcd. It came after the duration latency.
	answeredAt time.Time
	latency    time.Duration

	// askedAt is when the latest trip was sent that makes a probe needless: another probe, or a request that was answered.
	askedAt time.Time

	// silence describes our own requests since answeredAt.
	silence silence

	// isAway says that one of our own reads has failed, and that nothing was served since. backAt is the first answer after that.
	isAway bool
	backAt time.Time

	// writesFail says that a write of the Lease has failed, and that no write of a leader was served since.
	writesFail bool

	// Every result from firstUntrusted to lastUntrusted, the latest one, had the outcome untrusted.
	firstUntrusted, lastUntrusted time.Time
}

type silence struct {
	since      time.Time
	hasRead    bool // Writes alone say nothing of the connection, because a webhook may hold them up.
	hasFailed  bool
	reconnects int
}

func (h *history) recordSend(t trip, now time.Time) trip {
	h.trips++
	t.number, t.sentAt = h.trips, now
	if t.isOwn {
		h.silence.add(t.kind, now)
	}
	return t
}

func (s *silence) add(kind Kind, now time.Time) {
	if s.since.IsZero() {
		s.since = now
	}
	s.hasRead = s.hasRead || kind == Read
}

func (h *history) recordResult(t trip, o outcome, now time.Time) {
	if !t.isOwn && o != served {
		return
	}
	if !t.isCached {
		h.results++
	}
	if t.kind == Write {
		h.writesFail = o != served
	}
	switch {
	case o == served || o == denied:
		h.recordAnswer(t, o, now)
	case t.number > h.lastServed[Read]: // Otherwise a later request has overtaken this one.
		h.recordFailure(t, o, now)
	}
}

func (h *history) recordAnswer(t trip, o outcome, now time.Time) {
	h.hasAnswered, h.firstUntrusted, h.lastUntrusted = true, time.Time{}, time.Time{}
	if !t.isCached {
		h.silence, h.answeredAt, h.latency = silence{}, now, now.Sub(t.sentAt)
		h.askedAt = later(h.askedAt, t.sentAt)
	}
	if h.isAway && h.backAt.IsZero() {
		h.backAt = now
	}
	if o == denied && h.isAway && h.isStarting(now) {
		return
	}
	h.lastServed[Read] = max(h.lastServed[Read], t.number)
	if h.isAway || t.kind == Write && o == served { // After an outage, writes are tried before the Lease has shown that they work.
		h.lastServed[Write] = max(h.lastServed[Write], t.number)
	}
	h.isAway = false
}

func (h *history) recordFailure(t trip, o outcome, now time.Time) {
	h.silence.add(t.kind, now) // Another request may have ended the silence meanwhile.
	h.silence.hasFailed = true
	if t.kind == Read {
		h.isAway, h.backAt = true, time.Time{}
	}
	switch {
	case o != untrusted:
		h.firstUntrusted, h.lastUntrusted = time.Time{}, time.Time{}
	case h.firstUntrusted.IsZero():
		h.firstUntrusted, h.lastUntrusted = now, now
	default:
		h.lastUntrusted = now
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
