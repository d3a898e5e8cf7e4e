package transport

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newNode returns a Node, and the function that closes it and waits for its goroutines.
func newNode(t *testing.T, client Client, timeout time.Duration) (*Node, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	n := New(client, Options{
		Timeout: timeout, Closing: ctx, ErrClosed: errors.New("closed"), OnNoAnswer: func() {}, OnRecovery: func() {},
		Spawn: func(f func()) bool {
			if ctx.Err() != nil {
				return false
			}
			running.Go(f)
			return true
		},
	})
	stop := func() { cancel(); running.Wait(); n.Close() }
	t.Cleanup(stop)
	return n, stop
}

// run submits c, and waits for its reply.
func run(n *Node, c *Command) (wire.Reply, error) {
	replies := make(chan result, 1)
	c.Handler = HandlerFunc(func(_ *Command, v wire.Reply, err error) { replies <- result{v, err} })
	n.Submit(c)
	r := <-replies
	return r.value, r.err
}

// result is the result of a command.
type result struct {
	value any
	err   error
}

// blockedNode is a node that does not answer, with the maximum number of pipelines in flight.
type blockedNode struct {
	*Node
	close   func()
	server  *miniredis.Miniredis
	link    *bubble.Link
	replies chan result
	landed  chan result // replies to the flights
}

// withBlockedNode runs f in a bubble with a blockedNode.
func withBlockedNode(t *testing.T, f func(t *testing.T, s *blockedNode)) {
	t.Helper()
	withBlockedNodeAndPool(t, 2*maxInFlight, f)
}

// withBlockedNodeAndPool is withBlockedNode with a pool of this size.
func withBlockedNodeAndPool(t *testing.T, pool int, f func(t *testing.T, s *blockedNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &blockedNode{replies: make(chan result, 2*maxQueued), landed: make(chan result, maxInFlight)}
		s.server, _ = bubble.Redis(t)
		s.link = bubble.NewLink(s.server)
		client := s.link.Client(t, func(o *redis.Options) { o.ReadTimeout, o.PoolSize = time.Hour, pool })
		s.Node, s.close = newNode(t, client, 20*time.Second)
		s.link.Hold(bubble.ToServer)
		for s.flights() < min(pool/2, maxInFlight) {
			before := s.flights()
			s.count(flightKey, time.Time{})
			time.Sleep(11 * time.Second) // more than the longest distance of flights
			if s.flights() != before+1 {
				t.Fatalf("%d flights after %d", s.flights(), before)
			}
		}
		f(t, s)
	})
}

func (s *blockedNode) flights() int {
	s.sender.mu.Lock()
	defer s.sender.mu.Unlock()
	return s.sender.inFlight
}

// count submits an INCR of key, which must be sent before expiry, unless that is zero.
func (s *blockedNode) count(key string, expiry time.Time) *Command {
	ctx := context.Background()
	c := &Command{Ctx: ctx, args: []wire.Arg{"INCR", key}, SendBefore: expiry}
	replies := s.replies
	if key == flightKey {
		replies = s.landed
	}
	c.Handler = HandlerFunc(func(_ *Command, v any, err error) { replies <- result{v, err} })
	s.Submit(c)
	return c
}

// flightKey is the key that the commands in flight increment.
const flightKey = "flight"

// wantUnsent fails the test unless n commands return that they were not sent, for the reason why.
func (s *blockedNode) wantUnsent(t *testing.T, n int, why error) {
	t.Helper()
	for range n {
		select {
		case r := <-s.replies:
			if !errors.Is(r.err, why) || !NotExecuted(r.err) || r.value != nil {
				t.Fatalf("the reply is %v, %v; want %v", r.value, r.err, why)
			}
		case <-time.After(time.Hour):
			t.Fatal("a command that was not sent has got no reply")
		}
	}
}

// drain delivers the commands in flight, and waits for their replies.
func (s *blockedNode) drain(t *testing.T) {
	t.Helper()
	s.link.Release(bubble.ToServer)
	for range s.flights() {
		if r := <-s.landed; r.err != nil {
			t.Fatal(r.err)
		}
	}
}

// A node that does not answer uses a bounded number of goroutines and connections, however long it takes.
func TestPipelinesToASilentNodeAreBounded(t *testing.T) {
	withBlockedNode(t, func(t *testing.T, s *blockedNode) {
		for range 20 {
			s.count("k", time.Time{})
			time.Sleep(11 * time.Second)
		}
		if n := s.flights(); n != maxInFlight {
			t.Errorf("%d flights, want %d", n, maxInFlight)
		}
		s.drain(t)
	})
}

// Half of the client's connections are left to its other users.
func TestPipelinesLeaveHalfOfThePool(t *testing.T) {
	withBlockedNodeAndPool(t, 10, func(t *testing.T, s *blockedNode) {
		for range 20 {
			s.count("k", time.Time{})
			time.Sleep(11 * time.Second)
		}
		if n := s.flights(); n != 5 {
			t.Errorf("%d flights over a pool of 10", n)
		}
		s.drain(t)
	})
}

// A command that was not sent in time fails with an error that says so. One that still has time does not.
func TestCommandThatWaitedTooLongIsNotSent(t *testing.T) {
	withBlockedNode(t, func(t *testing.T, s *blockedNode) {
		s.count("late", time.Now().Add(time.Minute))
		s.count("early", time.Now().Add(3*time.Minute))
		time.Sleep(2 * time.Minute)
		s.drain(t)
		s.wantUnsent(t, 1, errQueuedTooLong)
		if r := <-s.replies; r.err != nil || r.value != int64(1) {
			t.Errorf("the reply to the other one is %v, %v", r.value, r.err)
		}
		if s.server.Exists("late") {
			t.Error("what was too late was sent")
		}
	})
}

func TestWithdrawnCommandIsNotSent(t *testing.T) {
	withBlockedNode(t, func(t *testing.T, s *blockedNode) {
		if !s.count("k", time.Time{}).Withdraw() {
			t.Fatal("a command in the queue counts as sent")
		}
		s.drain(t)
		s.wantUnsent(t, 1, ErrWithdrawn)
		sent := s.count("sent", time.Time{})
		if r := <-s.replies; r.err != nil || sent.Withdraw() {
			t.Errorf("what was sent can be withdrawn; its error is %v", r.err)
		}
		if s.server.Exists("k") {
			t.Error("what was withdrawn was sent")
		}
	})
}

func TestCloseAnswersQueuedCommands(t *testing.T) {
	withBlockedNode(t, func(t *testing.T, s *blockedNode) {
		s.count("k", time.Time{})
		s.drain(t)
		if r := <-s.replies; r.err != nil {
			t.Fatal(r.err)
		}
		time.Sleep(time.Second)
		s.close()
		s.count("k", time.Time{})
		s.wantUnsent(t, 1, s.ErrClosed)
		if v, _ := s.server.Get("k"); v != "1" {
			t.Errorf("what was submitted after Close was sent: %s", v)
		}
	})
}

// An urgent command goes before all that are queued, except earlier urgent ones.
func TestUrgentCommandsGoFirst(t *testing.T) {
	withBlockedNode(t, func(t *testing.T, s *blockedNode) {
		ctx := context.Background()
		var order []string
		for _, key := range []string{"a", "b", "URGENT 1", "c", "URGENT 2"} {
			c := &Command{Ctx: ctx, args: []wire.Arg{"INCR", key}, Urgent: key[0] == 'U'}
			c.Handler = HandlerFunc(func(*Command, any, error) {})
			s.Submit(c)
		}
		var b batch
		s.sender.next(&b)
		for _, c := range b.commands {
			order = append(order, c.key())
		}
		if want := "[URGENT 1 URGENT 2 a b c]"; len(order) != 5 || want != fmt.Sprint(order) {
			t.Errorf("sent in the order %v, want %s", order, want)
		}
		s.drain(t)
	})
}

// The sending goroutine stays for a moment, and sends the next command too.
func TestIdleSenderEndsAfterAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, client := bubble.Redis(t)
		n, _ := newNode(t, client(), time.Second)
		idle := func() bool {
			s := n.sender
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.idle
		}
		for range 10 {
			c := &Command{Ctx: t.Context()}
			c.Plain("PTTL", "k")
			if _, err := run(n, c); err != nil {
				t.Fatal(err)
			}
			time.Sleep(idleSenderTimeout / 2)
			if !idle() {
				t.Fatal("the goroutine has ended at once")
			}
		}
		time.Sleep(idleSenderTimeout)
		if idle() {
			t.Error("the goroutine is still there")
		}
	})
}

func TestQueueThatIsNeverEmptyReusesItsMemory(t *testing.T) {
	var q commandQueue
	const backlog = 1000
	commands := make([]Command, backlog)
	for i := range 100 * backlog {
		q.push(&commands[i%backlog])
		if i < backlog {
			continue
		}
		if c := q.pop(); c != &commands[(i-backlog)%backlog] {
			t.Fatalf("command %d comes out of turn", i-backlog)
		}
	}
	if n := cap(q.items); n > 4*backlog {
		t.Errorf("%d commands take the memory of %d", backlog, n)
	}
}
