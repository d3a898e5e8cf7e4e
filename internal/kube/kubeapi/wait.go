package kubeapi

import (
	"context"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
)

// waiter is a failed request of the program. It waits until a later request is served.
type waiter struct {
	sender sender
	isRead bool

	// The wait ends when a request of the Kind needs is served whose number is above after.
	needs Kind
	after uint64

	// wake gets true if an outage was the cause of the failure, so that another attempt is worthwhile.
	hasSeenOutage bool
	wake          chan bool
}

// queue has the waiters, the oldest first.
type queue struct {
	waiters     []*waiter
	nextAttempt time.Time

	// doubts has the last doubt for each Kind.
	doubts [2]doubt
}

// doubt is a failure outside an outage that has prompted a check. A served request with a number above after ends the check.
type doubt struct {
	at    time.Time
	after uint64
}

// add reports whether w must wait.
func (q *queue) add(w *waiter, h history, now time.Time) bool {
	w.after, w.hasSeenOutage, w.wake = h.trips, h.hasOutage(w.needs, now), make(chan bool, 1)
	if !w.hasSeenOutage && !q.joinCheck(w, h, now) {
		return false
	}
	q.waiters = append(q.waiters, w)
	return true
}

// joinCheck reports whether w must wait for a check of the server, and begins one if that is due. Checks are rare, so that requests which
// always fail are neither slowed nor doubled.
func (q *queue) joinCheck(w *waiter, h history, now time.Time) bool {
	last := &q.doubts[w.needs]
	switch {
	case now.Sub(last.at) >= probePeriod:
		*last, q.nextAttempt = doubt{now, w.after}, now
		return true
	case w.sender == leader: // It shares the last check, which may be over.
		w.after = last.after
		return h.lastServed[w.needs] <= last.after
	default: // An informer waits for the next check, because a failure costs it a back-off.
		return true
	}
}

func (q *queue) remove(w *waiter) {
	q.waiters = slices.DeleteFunc(q.waiters, func(other *waiter) bool { return other == w })
}

func (q *queue) has(needs Kind) bool {
	return slices.ContainsFunc(q.waiters, func(w *waiter) bool { return w.needs == needs })
}

// release ends the waits that a result has ended. It gets the history from before and after that result.
func (q *queue) release(before, h history, now time.Time) {
	q.waiters = slices.DeleteFunc(q.waiters, func(w *waiter) bool {
		w.hasSeenOutage = w.hasSeenOutage || before.hasOutage(w.needs, now)
		isOver := h.lastServed[w.needs] > w.after
		if isOver {
			w.wake <- w.hasSeenOutage
		}
		return isOver
	})
}

// claimAttempt reports whether it is time for the next attempt on behalf of all waiters.
func (q *queue) claimAttempt(now time.Time) bool {
	if len(q.waiters) == 0 || now.Before(q.nextAttempt) {
		return false
	}
	q.nextAttempt = now.Add(pace)
	return true
}

// repeatOneRead lets the oldest read try again, and reports whether there is one. If it fails, it goes to the end of the queue.
func (q *queue) repeatOneRead() bool {
	i := slices.IndexFunc(q.waiters, func(w *waiter) bool { return w.isRead })
	if i >= 0 {
		q.waiters[i].wake <- true
		q.remove(q.waiters[i])
	}
	return i >= 0
}

// await holds a failed request, and reports whether an outage was the cause, so that another attempt is worthwhile. It also returns
// when ctx or the request's term ends.
func (m *Monitor) await(ctx context.Context, w *waiter) bool {
	// A server that starts serves some resources before others, so there each informer has to try its own.
	if v := m.view(); w.sender != leader && !v.isAway && v.isStarting(time.Now()) {
		return backoff.Sleep(ctx, pace)
	}
	if !m.enqueue(w) {
		return false
	}
	for begin := time.Now(); w.sender.isWorking(ctx) && m.isWorthWaiting(w, begin); {
		select {
		case mayRepeat := <-w.wake:
			return mayRepeat
		case <-time.After(pace):
		case <-ctx.Done():
		}
	}
	m.update(func() { m.queue.remove(w) })
	return w.hasSeenOutage
}

// enqueue reports whether w must wait. Nothing waits for a server that has never answered, so that a wrong address shows at once.
func (m *Monitor) enqueue(w *waiter) (waits bool) {
	m.update(func() {
		w.needs = m.provableKind(w.needs)
		waits = m.history.hasAnswered && m.canNoticeOutage() && m.queue.add(w, m.history, time.Now())
	})
	return waits
}

// isWorthWaiting reports false once the check for w has been slow, and has shown no outage.
func (m *Monitor) isWorthWaiting(w *waiter, since time.Time) bool {
	return time.Since(since) <= maxSilence+pace || m.view().hasOutage(w.needs, time.Now())
}
