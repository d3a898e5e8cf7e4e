package redlock_test

import (
	"context"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// cluster returns a Cluster client whose two primaries are the servers of w, behind links.
func (w world) cluster(t *testing.T) (*redis.ClusterClient, []*bubble.Link) {
	var links []*bubble.Link
	dial := make(map[string]func(ctx context.Context, network, addr string) (net.Conn, error))
	for i, s := range w {
		link := bubble.NewLink(s)
		link.Client(t, func(o *redis.Options) { dial[strconv.Itoa(i)+":1"] = o.Dialer })
		links = append(links, link)
	}
	base := bubble.Options(nil)
	c := redis.NewClusterClient(&redis.ClusterOptions{
		ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
			return []redis.ClusterSlot{
				{Start: 0, End: 8191, Nodes: []redis.ClusterNode{{Addr: "0:1"}}},
				{Start: 8192, End: 16383, Nodes: []redis.ClusterNode{{Addr: "1:1"}}},
			}, nil
		},
		Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			return dial[addr](ctx, network, addr)
		},
		MaintNotificationsConfig: base.MaintNotificationsConfig,
		DisableIdentity:          true,
		PoolSize:                 base.PoolSize,
	})
	t.Cleanup(func() { _ = c.Close() })
	return c, links
}

// locksByPrimary returns free Locks for n keys, by the primary that has their keys.
func (w world) locksByPrimary(t *testing.T, p *instance, n int) (on [2][]*redlock.Lock) {
	t.Helper()
	for _, l := range p.locks(n) {
		must.Succeed(t, l.TryLock(t.Context()))
		for i, s := range w {
			if s.Exists(l.Key()) {
				on[i] = append(on[i], l)
			}
		}
		must.Succeed(t, l.Unlock(t.Context()))
	}
	return on
}

// One of two primaries does not answer. Leases on the other one are acquired as usual, also while commands for the first are in
// flight.
func TestFailedPrimaryOfAClusterDelaysNoOther(t *testing.T) {
	inVirtualTimeOn(t, 2, func(t *testing.T, w world) {
		c, links := w.cluster(t)
		m := manager(t, []redlock.Node{c}, redlock.Config{OperationTimeout: 500 * time.Millisecond, Attempts: 1})
		p := &instance{Manager: m, links: links}
		mine := w.locksByPrimary(t, p, 60)
		if len(mine[0]) < 10 || len(mine[1]) < 10 {
			t.Fatalf("the keys are on %d and %d", len(mine[0]), len(mine[1]))
		}
		links[0].Silence()
		for _, l := range mine[0] {
			async(t, func() { _ = l.TryLock(t.Context()) })
		}
		for _, l := range mine[1] {
			async(t, func() {
				begin := time.Now()
				must.Succeed(t, l.TryLock(t.Context()))
				if d := time.Since(begin); d > 50*time.Millisecond {
					t.Errorf("%s took %v", l.Key(), d)
				}
			})
		}
		time.Sleep(time.Minute)
		links[0].Mend()
		time.Sleep(time.Minute)
	})
}

// Two primaries redirect a command to each other while they disagree about a slot. Unlike the MOVED of a server that is given as a
// single one, that does not last.
func TestLockWaitsUntilASlotHasMoved(t *testing.T) {
	inVirtualTimeOn(t, 2, func(t *testing.T, w world) {
		c, _ := w.cluster(t)
		m := manager(t, []redlock.Node{c}, redlock.Config{})
		l := m.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		mustRelease(t, l)
		var moving atomic.Bool
		moving.Store(true)
		for i, s := range w {
			s.Server().SetPreHook(func(p *server.Peer, cmd string, _ ...string) bool {
				if !moving.Load() || cmd != "SET" && cmd != "EVALSHA" {
					return false
				}
				p.WriteError("MOVED 7629 " + strconv.Itoa(1-i) + ":1")
				return true
			})
		}
		time.AfterFunc(300*time.Millisecond, func() { moving.Store(false) })
		awaitAcquired(t, startWaiter(t, l), time.Second)
	})
}
