package redlock

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/internal/outage"
)

// queues has a queue for each key for which Locks of a Manager wait. It is safe for concurrent use.
type queues struct {
	mu    sync.Mutex
	byKey map[string]*queue
}

// queue is the list of the Locks that wait for one key, in the order in which they came. The fields that queues.mu does
// not guard belong to the first waiter.
type queue struct {
	key   string
	head  *waiter // queues.mu guards head and tail.
	tail  *waiter
	watch *Watch // watch is nil until the first waiter has to wait.

	heldUntil time.Time     // Another holder has the lease until this time, unless it releases the lease.
	outage    outage.Streak // outage tracks the attempts in a row that too few nodes have answered.

	failure atomic.Pointer[QuorumError] // All waiters read why the last attempt has failed.
}

// waiter is a Lock in a queue.
type waiter struct {
	queue      *queue
	prev, next *waiter
	ready      chan struct{} // ready is closed when the waiter is the first.
}

// join appends a waiter to the queue for key.
func (qs *queues) join(key string) *waiter {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if qs.byKey == nil {
		qs.byKey = make(map[string]*queue)
	}
	q := qs.byKey[key]
	if q == nil {
		q = &queue{key: key}
		qs.byKey[key] = q
	}
	w := &waiter{queue: q, prev: q.tail}
	if q.tail == nil {
		q.head, w.ready = w, alreadyReady
	} else {
		q.tail.next, w.ready = w, make(chan struct{})
	}
	q.tail = w
	return w
}

// alreadyReady is the channel of a waiter that finds the queue empty.
var alreadyReady = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// leave removes w from its queue. If w was the first, the next one becomes the first. The last one closes the Watch.
func (qs *queues) leave(w *waiter) {
	q := w.queue
	qs.mu.Lock()
	wasFirst := q.head == w
	if wasFirst {
		q.head = w.next
	} else {
		w.prev.next = w.next
	}
	if w.next == nil {
		q.tail = w.prev
	} else {
		w.next.prev = w.prev
	}
	if wasFirst && q.head != nil {
		close(q.head.ready)
	}
	empty := q.head == nil
	if empty {
		delete(qs.byKey, q.key)
	}
	qs.mu.Unlock()
	if empty && q.watch != nil {
		q.watch.Close()
	}
}

// setHeld tells the next waiters that l holds the lease, and until when at the latest.
func (q *queue) setHeld(l *Lock) {
	q.heldUntil, q.outage = l.ValidUntil(), outage.Streak{}
	if q.watch != nil {
		q.watch.resetRaces()
	}
	if last := q.failure.Load(); last != nil && !last.Contended() {
		q.failure.Store(l.contention()) // The next waiter may wait for the release without an attempt.
	}
}

// recordFailure takes the error of an attempt, and returns for how long too few nodes have answered.
func (q *queue) recordFailure(failure *QuorumError) (failingFor time.Duration) {
	q.failure.Store(failure)
	return q.outage.Record(failure.isOutage())
}

// lastFailure returns why the last attempt has failed, or nil.
func (q *queue) lastFailure() error {
	if failure := q.failure.Load(); failure != nil {
		return failure
	}
	return nil
}

// errInQueue explains why a Lock has made no attempt, before the first attempt of another one has failed.
var errInQueue = fmt.Errorf("%w: earlier Locks of this process still wait for it", ErrNotAcquired)
