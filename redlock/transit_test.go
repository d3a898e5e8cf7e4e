package redlock_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// After an outage, new connections work long before TCP repeats what was sent on the earlier ones.

// reconnecting returns a client of server i that uses the link old. After reconnect, its new connections use the link fresh.
func (w world) reconnecting(t *testing.T, i int) (c *redis.Client, old, fresh *bubble.Link, reconnect func()) {
	t.Helper()
	old, fresh = bubble.NewLink(w[i]), bubble.NewLink(w[i])
	dial := old.Client(t).Options().Dialer
	c = fresh.Client(t, func(o *redis.Options) {
		o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) { return dial(ctx, network, addr) }
	})
	return c, old, fresh, func() { dial = fresh.Client(t).Options().Dialer }
}

// use acquires and releases a lease, so that there is a connection, and the scripts are known.
func use(t *testing.T, m *redlock.Manager) {
	t.Helper()
	l := m.NewLock("warm")
	must.Succeed(t, l.TryLock(t.Context()))
	time.Sleep(time.Second)
	mustRelease(t, l)
	time.Sleep(time.Second)
}

// wantSoonDeleted checks that the SET which has just arrived on server i does not leave its key for long.
func (w world) wantSoonDeleted(t *testing.T, i int) {
	t.Helper()
	synctest.Wait()
	if !w[i].Exists("k") {
		t.Fatal("no SET came: this test proves nothing")
	}
	time.Sleep(6 * time.Second)
	if w[i].Exists("k") {
		t.Errorf("a key without an owner stands there for another %v", w[i].TTL("k"))
	}
}

func TestSetThatArrivesAfterItsTTLIsUndone(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		c, old, fresh, reconnect := w.reconnecting(t, 0)
		m := manager(t, []redlock.Node{c}, redlock.Config{Attempts: 1})
		use(t, m)
		reconnect()
		old.Hold(bubble.ToServer)
		fresh.Cut()
		wantIs(t, m.NewLock("k").TryLock(t.Context()), redlock.ErrNotAcquired)
		time.Sleep(35 * time.Second)
		fresh.Mend()
		time.Sleep(16 * time.Second)
		old.Release(bubble.ToServer)
		w.wantSoonDeleted(t, 0)
	})
}

// A proxy answers for a server that is frozen.
func TestErrorsOfAProxyProveNothing(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		c, old, _, reconnect := w.reconnecting(t, 0)
		m := manager(t, []redlock.Node{c}, redlock.Config{Attempts: 1})
		use(t, m)
		reconnect()
		var frozen atomic.Bool
		frozen.Store(true)
		w[0].Server().SetPreHook(func(c *server.Peer, cmd string, _ ...string) bool {
			if frozen.Load() && strings.HasPrefix(cmd, "EVAL") {
				c.WriteError("ERR upstream failure")
				return true
			}
			return false
		})
		old.Hold(bubble.ToServer)
		wantIs(t, m.NewLock("k").TryLock(t.Context()), redlock.ErrNotAcquired)
		time.Sleep(40 * time.Second)
		frozen.Store(false)
		old.Release(bubble.ToServer)
		w.wantSoonDeleted(t, 0)
	})
}

// The lease is put back on a node that could not be reached when it was acquired, and released. Then the first SET arrives.
func TestSetThatArrivesAfterTheReleaseOfARestoredLeaseIsUndone(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		c, old, fresh, reconnect := w.reconnecting(t, 2)
		m := manager(t, []redlock.Node{bubble.NewLink(w[0]).Client(t), bubble.NewLink(w[1]).Client(t), c}, redlock.Config{})
		use(t, m)
		reconnect()
		old.Hold(bubble.ToServer)
		fresh.Cut()
		l := m.NewLock("k", redlock.WithAutoRenew(10*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(35 * time.Second)
		fresh.Mend()
		time.Sleep(10 * time.Second)
		if !w[2].Exists("k") {
			t.Fatal("it was not put back: this test proves nothing")
		}
		mustRelease(t, l)
		time.Sleep(6 * time.Second)
		old.Release(bubble.ToServer)
		w.wantSoonDeleted(t, 2)
	})
}

// A lease that expired long ago is no reason why a node refuses another one.
func TestExpiredKeyOfAnEarlierAttemptIsNotBlamed(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Attempts: 1})
		use(t, p.Manager)
		p.links[0].Hold(bubble.ToServer)
		wantIs(t, p.NewLock("k").TryLock(t.Context()), redlock.ErrNotAcquired)
		p.links[0].Mend() // the SET is lost, which the Manager cannot know
		time.Sleep(40 * time.Second)
		must.Succeed(t, w.instance(t, redlock.Config{}).NewLock("k").TryLock(t.Context()))
		if q := quorumError(t, p.NewLock("k").TryLock(t.Context())); !q.Contended() || len(q.NodeErrors) > 0 {
			t.Errorf("the error is %v", q)
		}
	})
}
