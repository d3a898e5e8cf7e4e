// Package schedule runs many timed steps with one timer, and notices when the machine was suspended.
package schedule

import (
	"container/heap"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
)

// Schedule calls a handler for each entry at its time: for renewals, ends of validity and timeouts. It has one timer
// for all of a Manager. It is safe for concurrent use.
type Schedule struct {
	mu      sync.Mutex
	entries entryHeap
	timer   *time.Timer
	timerAt time.Time // The timer fires at this time, which is zero if the timer is not set.
	last    boottime.Instant
}

// Entry is an entry of a schedule. Its owner sets the handler, and no other field.
type Entry struct {
	Handler  Handler
	slack    time.Duration // The handler may be called this much earlier, together with others.
	position int           // The position in the heap counts from 1, and is 0 outside the heap.
}

// Handler is called when its entry is due, and has left the schedule. It must not block, because other handlers
// wait. What takes longer is in the function that it returns, if any.
type Handler interface{ OnDue() (then func()) }

// maxSleep is the longest time between two checks of the clock. Timers stop while the machine is suspended, so
// the schedule notices a suspend within a second after it.
const maxSleep = time.Second

// suspendThreshold is the difference between the two clocks, with and without suspended time, from which on the machine
// counts as having been suspended. Smaller differences occur because the clocks are read one after the other.
const suspendThreshold = 10 * time.Millisecond

// Set schedules e, in place of its earlier time if it has one.
func (s *Schedule) Set(e *Entry, at time.Time, slack time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.slack = slack; e.position == 0 {
		s.entries.Push(e)
	}
	s.entries[e.position-1].at = at
	heap.Fix(&s.entries, e.position-1)
	s.arm()
}

// Remove takes e out of the schedule. A call of its handler that has begun continues.
func (s *Schedule) Remove(e *Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.position != 0 {
		heap.Remove(&s.entries, e.position-1)
	}
}

// Len returns the number of entries.
func (s *Schedule) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.entries)
}

// arm sets the timer if the first entry is due before it fires. The caller holds s.mu. Removed entries leave the timer
// as it is: to fire in vain costs less than to set the timer for every lease.
func (s *Schedule) arm() {
	if len(s.entries) == 0 {
		return
	}
	next := s.entries[0].at
	if !s.timerAt.IsZero() && !next.Before(s.timerAt) {
		return
	}
	now := time.Now()
	if s.timerAt.IsZero() {
		s.last = boottime.Now()
	}
	sleep := min(max(next.Sub(now), 0), maxSleep)
	s.timerAt = now.Add(sleep)
	if s.timer == nil {
		s.timer = time.AfterFunc(sleep, s.fire)
	} else {
		s.timer.Reset(sleep)
	}
}

// fire calls the handlers of all entries that are due, and after a suspend those of all entries.
func (s *Schedule) fire() {
	s.mu.Lock()
	all := s.last.Suspended() > suspendThreshold
	s.last = boottime.Now()
	now := s.last.Mono()
	var due []Handler
	for len(s.entries) > 0 {
		if e := s.entries[0]; !all && now.Before(e.at.Add(-e.slack)) {
			break
		}
		due = append(due, heap.Pop(&s.entries).(*Entry).Handler)
	}
	s.timerAt = time.Time{}
	s.arm()
	s.mu.Unlock()
	var later []func() // The loss of a lease must not wait until the commands for other leases are made.
	for _, h := range due {
		if then := h.OnDue(); then != nil {
			later = append(later, then)
		}
	}
	for _, then := range later {
		then()
	}
}

// entryHeap orders entries by time. It implements heap.Interface. The times are kept here, so that comparing them reads no Entry.
type entryHeap []slot

type slot struct {
	at time.Time
	*Entry
}

func (h entryHeap) Len() int           { return len(h) }
func (h entryHeap) Less(i, j int) bool { return h[i].at.Before(h[j].at) }
func (h entryHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].position, h[j].position = i+1, j+1
}
func (h *entryHeap) Push(x any) {
	e := x.(*Entry)
	*h = append(*h, slot{Entry: e})
	e.position = len(*h)
}
func (h *entryHeap) Pop() any {
	old := *h
	e := old[len(old)-1].Entry
	old[len(old)-1] = slot{}
	*h = old[:len(old)-1]
	e.position = 0
	return e
}
