package redlock_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// withoutStats is a client that does not report its connections.
type withoutStats struct {
	redlock.Node
	c *redis.Client
}

func (n withoutStats) Process(ctx context.Context, cmd redis.Cmder) error {
	return n.c.Process(ctx, cmd)
}
func (n withoutStats) Pipeline() redis.Pipeliner { return n.c.Pipeline() }
func (n withoutStats) Subscribe(ctx context.Context, channels ...string) *redis.PubSub {
	return n.c.Subscribe(ctx, channels...)
}

// failedOver returns a client that connects to the first server until move is called. From then on that server does not answer
// and closes no connection, and the client connects to the second one, as after a failover by Sentinel.
func (w world) failedOver(t *testing.T) (c *redis.Client, move func()) {
	t.Helper()
	var dial [2]func(ctx context.Context, network, addr string) (net.Conn, error)
	var links [2]*bubble.Link
	for i, s := range w {
		links[i] = bubble.NewLink(s)
		links[i].Client(t, func(o *redis.Options) { dial[i] = o.Dialer })
	}
	var primary atomic.Int64
	c = redis.NewClient(bubble.Options(func(ctx context.Context) (net.Conn, error) { return dial[primary.Load()](ctx, "", "") }))
	t.Cleanup(func() { _ = c.Close() })
	return c, func() {
		links[0].Silence()
		primary.Store(1)
	}
}

// wantSubscribed fails the test unless a server has a subscription to the releases of "k".
func wantSubscribed(t *testing.T, s *miniredis.Miniredis) {
	t.Helper()
	const channel = "k:released"
	if n := s.PubSubNumSub(channel)[channel]; n != 1 {
		t.Errorf("the server has %d subscriptions", n)
	}
}

// After a failed command the Manager subscribes again, to the server that commands now go to, even if the client does not report
// its connections.
func TestSubscriptionIsProbedAfterACommandFailed(t *testing.T) {
	inVirtualTimeOn(t, 2, func(t *testing.T, w world) {
		c, move := w.failedOver(t)
		m := manager(t, []redlock.Node{withoutStats{c, c}}, redlock.Config{OperationTimeout: 500 * time.Millisecond})
		watch := m.Watch("k")
		defer watch.Close()
		must.Succeed(t, m.NewLock("other", redlock.WithAutoRenew(time.Second)).TryLock(t.Context()))
		time.Sleep(time.Second)
		wantSubscribed(t, w[0])
		move()
		time.Sleep(20 * time.Second)
		wantSubscribed(t, w[1])
	})
}

// The Manager sends nothing. Other users of the client connect to the new server.
func TestSubscriptionFollowsTheClientsConnections(t *testing.T) {
	inVirtualTimeOn(t, 2, func(t *testing.T, w world) {
		c, move := w.failedOver(t)
		m := manager(t, []redlock.Node{c}, redlock.Config{OperationTimeout: 500 * time.Millisecond})
		watch := m.Watch("k")
		defer watch.Close()
		must.Succeed(t, c.Ping(t.Context()).Err())
		time.Sleep(5 * time.Second)
		wantSubscribed(t, w[0])
		move()
		_ = c.Ping(t.Context()).Err()
		time.Sleep(20 * time.Second)
		wantSubscribed(t, w[1])
	})
}

// The holder releases while a waiter is disconnected. When its subscription is back, the waiter reads the lease at once, and not
// a minute later.
func TestReleaseWhileTheSubscriptionIsAwayIsNotMissed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		holder := w.instance(t, redlock.Config{Expiry: time.Hour}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		p := w.instance(t, redlock.Config{Expiry: time.Hour, RetryDelay: 5 * time.Second})
		got := startWaiter(t, p.NewLock("k"))
		time.Sleep(2 * time.Second)
		p.each((*bubble.Link).Cut)
		time.Sleep(10 * time.Millisecond)
		mustRelease(t, holder)
		time.Sleep(10 * time.Millisecond)
		p.each((*bubble.Link).Mend)
		awaitAcquired(t, got, 15*time.Second) // the first command may find a connection that was broken
	})
}
