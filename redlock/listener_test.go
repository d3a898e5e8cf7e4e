package redlock_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// A channel is left, and joined again before the server has answered the first SUBSCRIBE. That answer must not count for the
// second one, because releases in between are missed.
func TestAnswerToAnEarlierSubscribe(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		us, them := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{})
		link := us.links[0]
		must.Succeed(t, us.NewLock("warm").TryLock(t.Context()))
		another := us.Watch("another") // keeps the connection
		defer another.Close()
		time.Sleep(10 * time.Millisecond)
		holder := them.NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))

		link.Delay(bubble.ToClient, 100*time.Millisecond)
		first := us.Watch("k")
		time.Sleep(10 * time.Millisecond) // the first SUBSCRIBE is answered, and the answer under way
		link.Delay(bubble.ToClient, 0)
		first.Close()
		time.Sleep(10 * time.Millisecond) // UNSUBSCRIBE has arrived
		link.Delay(bubble.ToServer, 500*time.Millisecond)
		acquired := make(chan error, 1)
		second := us.Watch("k")
		defer second.Close()
		time.Sleep(10 * time.Millisecond)
		link.Delay(bubble.ToServer, 0)
		async(t, func() { acquired <- us.NewLock("k").Lock(t.Context()) })
		time.Sleep(200 * time.Millisecond) // the first answer has come
		released := time.Now()
		mustRelease(t, holder)
		must.Succeed(t, <-acquired)
		if d := time.Since(released); d > time.Second {
			t.Errorf("acquired %v after the release", d)
		}
	})
}

// subscribedElsewhere is a client whose subscriptions use other connections.
type subscribedElsewhere struct {
	*redis.Client
	subscriptions *redis.Client
}

func (c subscribedElsewhere) Subscribe(ctx context.Context, channels ...string) *redis.PubSub {
	return c.subscriptions.Subscribe(ctx, channels...)
}

// A SUBSCRIBE that is refused because a script is running is sent again.
func TestSubscribeToABusyServer(t *testing.T) {
	s := redistest.Start(t, redistest.WithArgs("--busy-reply-threshold", "1"))
	m := realManager(t, connect(t, s), redlock.Config{})
	another := m.Watch("another") // the connection is there
	defer another.Close()
	admin := s.Client()
	wait.For(t, "the other channel is joined", func() bool { return len(admin.PubSubChannels(t.Context(), "*").Val()) == 1 })
	async(t, func() { _ = admin.Eval(t.Context(), "while true do end", nil).Err() })
	wait.For(t, "a script is running", func() bool { return redis.HasErrorPrefix(dialNow(t, s.Addr()).Ping(t.Context()).Err(), "BUSY") })
	w := m.Watch("k")
	defer w.Close()
	time.Sleep(100 * time.Millisecond)
	must.Succeed(t, dialNow(t, s.Addr()).ScriptKill(t.Context()).Err())
	wait.For(t, "the channel is joined", func() bool { return len(admin.PubSubChannels(t.Context(), "*").Val()) == 2 })
}

// dialNow returns a client of a server that may not answer.
func dialNow(t *testing.T, addr string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// A server is frozen, and commands go to another one, as after a failover by Sentinel. The subscription moves there too, although
// its connection was never closed.
func TestSubscriptionFollowsTheCommands(t *testing.T) {
	inVirtualTimeOn(t, 2, func(t *testing.T, w world) {
		var dial [2]func(ctx context.Context, network, addr string) (net.Conn, error)
		var links [2]*bubble.Link
		for i, s := range w {
			links[i] = bubble.NewLink(s)
			links[i].Client(t, func(o *redis.Options) { dial[i] = o.Dialer })
		}
		var primary atomic.Int64
		c := redis.NewClient(bubble.Options(func(ctx context.Context) (net.Conn, error) { return dial[primary.Load()](ctx, "", "") }))
		t.Cleanup(func() { _ = c.Close() })
		m := manager(t, []redlock.Node{c}, redlock.Config{OperationTimeout: 500 * time.Millisecond})
		watch := m.Watch("k")
		defer watch.Close()
		l := m.NewLock("other", redlock.WithAutoRenew(time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		channel := "k:released"
		if w[0].PubSubNumSub(channel)[channel] != 1 {
			t.Fatal("the first server has no subscription")
		}
		links[0].Silence()
		primary.Store(1)
		time.Sleep(12 * time.Second) // the client drops what does not answer, after 3s for each command
		if w[1].PubSubNumSub(channel)[channel] != 1 {
			t.Error("the second server has no subscription")
		}
	})
}
