package transport

import (
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// This file queues commands. A command is sent with all others that are queued at that moment, in one round trip. A command that finds the
// node idle is sent at once.

const (
	// maxBatch bounds the commands of one round trip: a server executes that many in a few milliseconds.
	maxBatch = 512

	// maxBatchBytes bounds a batch of commands with large metadata.
	maxBatchBytes = 256 << 10

	// maxQueued bounds the memory that a silent node can hold.
	maxQueued = 1 << 16

	// maxInFlight bounds the goroutines and the connections that a silent node can hold.
	maxInFlight = 32

	// reserve is how many of the last batches that may be in flight do not wait for a late answer. So while the others wait for
	// a silent server, some can always look for its successor.
	reserve = 4

	// maxInFlightUnbatched replaces maxInFlight for a client that batches commands itself, and so gets each command alone.
	maxInFlightUnbatched = 1 << 12

	// idleSenderTimeout is how long a goroutine that has sent everything waits for more.
	idleSenderTimeout = 100 * time.Millisecond

	// minSpacing is the least time between the starts of two batches in flight.
	minSpacing = 500 * time.Microsecond

	// fastSpacing replaces minSpacing where a round trip takes less than minSpacing. There the next batch starts when the last one is
	// answered, so a timer for every command would cost more than it saves.
	fastSpacing = 5 * time.Millisecond

	// batchesPerRoundTrip is how many batches are in flight at once on a slow link, so that no command waits long.
	// Beyond that number some are not answered, and the spacing doubles with each of them.
	batchesPerRoundTrip = 16
)

// sender sends commands to one node, or to one primary of a Cluster. It is safe for concurrent use.
type sender struct {
	*Node
	primary       *redis.Client // The commands go to this primary of a Cluster. It is nil if it is unknown, and outside a Cluster.
	pooled        *redis.Client // The commands use the connections of this client. It is nil if it is unknown.
	capacity      int           // At most so many batches are in flight.
	maxBatch      int           // A batch has at most so many commands.
	maxSpacing    time.Duration // While fewer than capacity are in flight, the next batch waits at most this long after the last.
	clientBatches bool          // Every command is sent alone, because the client batches them.

	last     atomic.Int32 // The last command was answered or unanswered. The value is 0 before the first result.
	batching atomic.Bool  // The last batch had more than one command.

	discarded atomic.Pointer[time.Time] // discardIdle last closed connections at this time.

	sendBatchesFunc func() // The method value of sendBatches is made once, and not for every goroutine.

	mu        sync.Mutex
	urgent    commandQueue
	ordinary  commandQueue
	inFlight  int
	lastStart time.Time
	roundTrip time.Duration // roundTrip is a moving average over the batches that were answered.
	timer     *time.Timer   // timer is set while a batch waits for its start.
	idle      bool          // A goroutine waits for more commands.
	more      chan bool     // The idle goroutine receives true if there are more commands, and false if it must end.
	idleTimer *time.Timer   // idleTimer is set while a goroutine may be idle.
}

const answered, unanswered = 1, 2

// submit queues c. It does not block.
func (s *sender) submit(c *Command) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := &s.ordinary
	if c.Urgent {
		q = &s.urgent
	}
	if q.len() >= maxQueued {
		reject(errQueueFull, c)
		return
	}
	q.push(c)
	s.startIfDue()
}

// reject answers commands that are not sent. It does so in a goroutine, because the caller may hold a lock that OnReply
// needs.
func reject(why error, commands ...*Command) {
	go func() {
		for _, c := range commands {
			c.reply(nil, why)
		}
	}()
}

// startIfDue starts a batch, now or when the spacing allows it. The caller holds s.mu, and something is queued.
func (s *sender) startIfDue() {
	if s.inFlight == 0 || s.clientBatches && s.inFlight < s.capacity {
		s.start()
		return
	}
	if s.inFlight >= s.capacity || s.timer != nil {
		return // The next batch starts when a batch is answered, or when the timer fires.
	}
	usual := min(batchesPerRoundTrip, s.capacity)
	spacing := max(minSpacing, s.roundTrip/time.Duration(usual))
	if s.roundTrip < minSpacing {
		spacing = fastSpacing
	}
	spacing = min(spacing<<max(0, s.inFlight-usual), s.maxSpacing)
	if wait := spacing - time.Since(s.lastStart); wait > 0 {
		s.timer = time.AfterFunc(wait, s.onTimer)
		return
	}
	s.start()
}

func (s *sender) onTimer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timer = nil
	if s.queued() > 0 {
		s.startIfDue()
	}
}

// start starts a goroutine that sends what is queued, or wakes the idle one. The caller holds s.mu.
func (s *sender) start() {
	s.inFlight++
	s.lastStart = time.Now()
	if s.idle {
		s.idle = false
		s.more <- true
		return
	}
	if !s.Spawn(s.sendBatchesFunc) {
		s.inFlight--
		reject(errors.Join(errNotSent, s.ErrClosed), s.popAll()...)
	}
}

// sendBatches sends one batch after the other, for as long as there are commands.
func (s *sender) sendBatches() {
	var few [4]*Command
	b := batch{commands: few[:0]}
	for s.next(&b) {
		for _, r := range b.rejected {
			r.c.reply(nil, r.why)
		}
		if len(b.commands) > 0 {
			s.execute(b.commands, b.inReserve)
		}
	}
}

// batch is what is sent in one round trip.
type batch struct {
	commands []*Command
	rejected []rejection
	sent     time.Time

	inReserve bool // The batch belongs to the reserve, so it does not wait for a late answer.
}

// rejection is a command that must not be sent any more.
type rejection struct {
	c   *Command
	why error
}

// next makes b the next batch, and waits for commands if there are none. It reports false when the goroutine has to
// end.
func (s *sender) next(b *batch) bool {
	now := time.Now()
	if s.batching.Load() {
		runtime.Gosched() // The callers that have just been answered may have more to send.
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(b.commands) > 0 && s.last.Load() == answered {
		s.roundTrip += (now.Sub(b.sent) - s.roundTrip) / 8
	}
	clear(b.commands)
	b.commands, b.rejected = b.commands[:0], nil
	if s.queued() == 0 && !s.waitForMore() {
		return false
	}
	b.sent = time.Now()
	for bytes := 0; s.queued() > 0 && len(b.commands) < s.maxBatch && bytes < maxBatchBytes; {
		c := s.pop()
		if why := c.markSent(b.sent); why != nil {
			b.rejected = append(b.rejected, rejection{c, why})
			continue
		}
		b.commands = append(b.commands, c)
		bytes += c.size()
	}
	s.lastStart, b.inReserve = b.sent, s.inFlight > max(s.capacity-reserve, 1)
	s.batching.Store(len(b.commands) > 1)
	if s.queued() > 0 && !s.clientBatches { // More commands were queued than one batch can carry.
		s.startIfDue()
	}
	return true
}

// waitForMore waits for commands, unless another goroutine does already, and reports whether there are any. A new
// goroutine for every lone command would cost a tenth of its time, because its stack has to grow, step by step, to what
// the client needs. The caller holds s.mu, which is free meanwhile.
func (s *sender) waitForMore() (more bool) {
	s.inFlight--
	if s.idle || s.Closing.Err() != nil {
		return false
	}
	s.idle = true
	if s.idleTimer == nil {
		s.idleTimer = time.AfterFunc(idleSenderTimeout, s.endIdle)
	}
	s.mu.Unlock()
	more = <-s.more
	s.mu.Lock()
	return more
}

// endIdle ends the idle goroutine if it has waited for long enough, or if the Manager is being closed.
func (s *sender) endIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idleTimer = nil
	if !s.idle {
		return
	}
	if rest := idleSenderTimeout - time.Since(s.lastStart); rest > 0 && s.Closing.Err() == nil {
		s.idleTimer = time.AfterFunc(rest, s.endIdle)
		return
	}
	s.idle = false
	s.more <- false
}

func (s *sender) queued() int { return s.urgent.len() + s.ordinary.len() }

func (s *sender) pop() *Command {
	if s.urgent.len() > 0 {
		return s.urgent.pop()
	}
	return s.ordinary.pop()
}

func (s *sender) popAll() (all []*Command) {
	for s.queued() > 0 {
		all = append(all, s.pop())
	}
	return all
}

// commandQueue is a queue that reuses its memory.
type commandQueue struct {
	items []*Command
	head  int // The items before this index have been taken.
}

func (q *commandQueue) len() int { return len(q.items) - q.head }

func (q *commandQueue) push(c *Command) {
	if len(q.items) == cap(q.items) && q.head > len(q.items)/2 { // A busy queue is never empty, so pop never resets it.
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items, q.head = q.items[:n], 0
	}
	q.items = append(q.items, c)
}

func (q *commandQueue) pop() *Command {
	c := q.items[q.head]
	q.items[q.head] = nil
	if q.head++; q.head == len(q.items) {
		q.items, q.head = q.items[:0], 0
	}
	return c
}
