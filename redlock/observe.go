package redlock

import (
	"fmt"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
)

// Observer receives the events of a Manager's leases, for metrics, traces and logs: see Config.Observer. Package redlockprom
// has one for Prometheus.
type Observer interface {
	// Observe is called for each event, in a separate goroutine, so a slow Observe never delays a lease. Up to 10,000 events are queued,
	// and further ones are dropped: see Event.Dropped. Observe must not call Manager.Close.
	Observe(Event)
}

// Event is a change to a lease. A Manager reports one event at a time. The events of one lease are in order: Acquired, any number of
// Renewed and Missed, then Lost or Released.
type Event struct {
	Kind EventKind
	Key  string // Key is the key of the lease.

	// FencingToken is the token of the lease. It is 0 without fencing, and for Waiting, Waited and Refused.
	FencingToken uint64

	// Duration depends on the Kind: see EventKind.
	Duration time.Duration

	// Held is how long the lease has been held. It is 0 for Waiting, Waited, Acquired and Refused.
	Held time.Duration

	// Err is the reason for Refused, Missed, Lost and Released. It is nil otherwise, and for a release in which no node failed.
	Err error

	// Dropped is how many events were dropped right before this one.
	Dropped int
}

// EventKind says what happened.
type EventKind int

const (
	// EventWaiting means that a Lock call has to wait, because another client holds the lease or is ahead in the queue, or because too few
	// nodes respond. It occurs once per call at most, and EventWaited follows. Duration is the time since the call.
	EventWaiting EventKind = iota + 1

	// EventWaited means that a Lock call has stopped waiting. Acquired or Refused follows. Duration is the time from the call to the start
	// of the attempt that acquired the lease, or to the end of the call.
	EventWaited

	// EventAcquired means that TryLock or Lock has acquired the lease. Duration is the time since the call.
	EventAcquired

	// EventRefused means that TryLock or Lock did not acquire the lease, and returns Err. Duration is the time since the call. There is
	// no event for invalid options, ErrBusy and ErrAlreadyHeld.
	EventRefused

	// EventRenewed means that the lease was renewed, by Extend or automatically. Duration is the time from the first attempt to the
	// confirmation.
	EventRenewed

	// EventMissed means that too few nodes responded to a renewal attempt. The lease is still held, and another attempt follows. Duration
	// is the time that the attempt took. Err matches ErrInconclusive.
	EventMissed

	// EventLost means that the lease is lost. Duration is the time since the acquisition or the last renewal. Err matches ErrLockLost. If a
	// renewal failed, it is also a *QuorumError: see QuorumError.Gone.
	EventLost

	// EventReleased means that Unlock has released a lease that was held, and returns Err. Duration is the time that Unlock took.
	EventReleased
)

func (k EventKind) String() string {
	names := [...]string{"Waiting", "Waited", "Acquired", "Refused", "Renewed", "Missed", "Lost", "Released"}
	if k < 1 || int(k) > len(names) {
		return fmt.Sprintf("EventKind(%d)", int(k))
	}
	return names[k-1]
}

// maxEvents bounds the memory of a queue whose Observer is slow.
const maxEvents = 10_000

// eventQueue passes events to the Observer, in order. It has one goroutine, while there are events. It is safe for concurrent
// use, also by callers that hold Lock.mu.
type eventQueue struct {
	m        *Manager
	observer Observer

	mu      sync.Mutex
	waiting []Event
	dropped int  // This many events were dropped since the last one that was queued.
	working bool // The goroutine is running.
}

func (q *eventQueue) add(e Event) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= maxEvents {
		q.dropped++
		return
	}
	e.Dropped, q.dropped = q.dropped, 0
	q.waiting = append(q.waiting, e)
	if q.working {
		return
	}
	q.working = true
	q.m.spawnReport(q.deliver)
}

func (q *eventQueue) deliver() {
	var batch []Event
	for {
		q.mu.Lock()
		clear(batch)
		batch, q.waiting = q.waiting, batch[:0]
		if len(batch) == 0 {
			q.waiting, q.working = nil, false
			q.mu.Unlock()
			return
		}
		q.mu.Unlock()
		for _, e := range batch {
			q.observer.Observe(e)
		}
	}
}

// isBusy reports whether there are events that the Observer has not received.
func (q *eventQueue) isBusy() bool {
	if q == nil {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.working
}

// reporter reports the events of one Lock. It is nil, and its methods do nothing, if there is no Observer.
type reporter struct {
	queue *eventQueue
	key   string

	// These fields belong to the current call of TryLock or Lock.
	called    time.Time // The call began at this time.
	isWaiting bool      // EventWaiting has been reported, and EventWaited has not.

	acquiredAt boottime.Instant // Lock.mu guards acquiredAt.
}

func (m *Manager) newReporter(key string) *reporter {
	if m.events == nil {
		return nil
	}
	return &reporter{queue: m.events, key: key}
}

// now returns the time, or zero if there is no Observer.
func (r *reporter) now() (now time.Time) {
	if r != nil {
		now = time.Now()
	}
	return now
}

// begin records the time of a call of TryLock or Lock that is going to acquire the lease.
func (r *reporter) begin(called time.Time) {
	if r != nil {
		r.called, r.isWaiting = called, false
	}
}

func (r *reporter) waiting() {
	if r == nil || r.isWaiting {
		return
	}
	r.isWaiting = true
	r.queue.add(Event{Kind: EventWaiting, Key: r.key, Duration: time.Since(r.called)})
}

func (r *reporter) waited(at time.Time) {
	if r.isWaiting {
		r.isWaiting = false
		r.queue.add(Event{Kind: EventWaited, Key: r.key, Duration: at.Sub(r.called)})
	}
}

// acquired is called with Lock.mu held, so that no other event of t comes first.
func (r *reporter) acquired(t *term) {
	if r == nil {
		return
	}
	r.acquiredAt = boottime.Now()
	r.waited(t.from.Mono())
	r.queue.add(Event{
		Kind: EventAcquired, Key: r.key, FencingToken: t.fence, Duration: r.acquiredAt.Mono().Sub(r.called),
	})
}

// refused reports err, if there is one, and returns it.
func (r *reporter) refused(err error) error {
	if r == nil || err == nil {
		return err
	}
	now := time.Now()
	r.waited(now)
	r.queue.add(Event{Kind: EventRefused, Key: r.key, Duration: now.Sub(r.called), Err: err})
	return err
}

// renewed is called before the renewal is finished. The caller holds Lock.mu.
func (r *reporter) renewed(t *term) {
	if r != nil {
		now := boottime.Now()
		r.ofLease(EventRenewed, t, now, now.Mono().Sub(t.renewal.begin), nil)
	}
}

// missed reports an inconclusive attempt to renew. The caller holds Lock.mu.
func (r *reporter) missed(t *term, a *renewAttempt, now boottime.Instant) {
	if r != nil {
		r.ofLease(EventMissed, t, now, now.Mono().Sub(a.from.Mono()), a.votes.error("extend", r.key, ErrInconclusive))
	}
}

// lost reports the loss of t. The caller holds Lock.mu.
func (r *reporter) lost(t *term) {
	if r != nil {
		now := boottime.Now()
		r.ofLease(EventLost, t, now, now.Sub(t.from), t.endErr)
	}
}

func (r *reporter) ofLease(k EventKind, t *term, now boottime.Instant, took time.Duration, err error) {
	r.queue.add(Event{
		Kind: k, Key: r.key, FencingToken: t.fence, Duration: took, Held: now.Sub(r.acquiredAt), Err: err,
	})
}

// holdTime is how long a lease was held, and when its release began. It is zero without an Observer.
type holdTime struct {
	held       time.Duration
	releasedAt time.Time
}

// holdTime returns the holdTime of the current lease of l if its release begins now.
func (r *reporter) holdTime(l *Lock) (t holdTime) {
	if r == nil {
		return t
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := boottime.Now()
	return holdTime{now.Sub(r.acquiredAt), now.Mono()}
}

// released reports the end of the release of t. err is its result.
func (r *reporter) released(t *term, was holdTime, err error) {
	if r != nil {
		r.queue.add(Event{
			Kind: EventReleased, Key: r.key, FencingToken: t.fence, Duration: time.Since(was.releasedAt), Held: was.held, Err: err,
		})
	}
}
