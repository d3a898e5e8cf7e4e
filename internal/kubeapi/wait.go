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

	// doubts has for each Kind the last failure outside an outage that has prompted a check.
	doubts [2]struct {
		at    time.Time
		after uint64
	}
}

// add reports whether w must wait. Outside an outage, checks are rare, so that requests which always fail are neither slowed nor
// doubled. An informer always waits for one, because a failure costs it a back-off.
func (q *queue) add(w *waiter, h history, now time.Time) bool {
	w.after, w.hasSeenOutage, w.wake = h.trips, h.hasOutage(w.needs, now), make(chan bool, 1)
	switch doubt := &q.doubts[w.needs]; {
	case w.hasSeenOutage:
	case now.Sub(doubt.at) >= probePeriod:
		doubt.at, doubt.after, q.nextAttempt = now, w.after, now
	case w.sender != leader:
	case h.lastServed[w.needs] > doubt.after:
		return false
	default:
		w.after = doubt.after
	}
	q.waiters = append(q.waiters, w)
	return true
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
// when ctx or the request's term ends. Nothing waits for a server that has never answered, so that a wrong address shows at once.
func (m *Monitor) await(ctx context.Context, w *waiter) bool {
	var waits, triesAlone bool
	m.update(func() {
		h, now := m.history, time.Now()
		// A server that starts serves some resources before others, so there each informer has to try its own.
		if triesAlone = w.sender != leader && !h.isAway && h.isStarting(now); triesAlone {
			return
		}
		w.needs = m.provableKind(w.needs)
		probe, _ := m.probe()
		waits = h.hasAnswered && (probe != nil || h.isAway) && m.queue.add(w, h, now)
	})
	if !waits {
		return triesAlone && backoff.Sleep(ctx, pace)
	}
	isPending := true
	for begin := time.Now(); isPending && w.sender.isWorking(ctx); {
		select {
		case mayRepeat := <-w.wake:
			return mayRepeat
		case <-time.After(pace):
		case <-ctx.Done():
		}
		// A check that is slow, and shows no outage, is not worth waiting for.
		isPending = time.Since(begin) <= maxSilence+pace || m.view().hasOutage(w.needs, time.Now())
	}
	m.update(func() { m.queue.remove(w) })
	return w.hasSeenOutage
}
