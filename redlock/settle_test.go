package redlock

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// withPendingReleases runs f in a bubble with a Manager of three nodes, the last one behind link. pending returns the number of
// its pending releases there.
func withPendingReleases(t *testing.T, f func(t *testing.T, m *Manager, server *miniredis.Miniredis, link *bubble.Link, pending func() int)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var nodes []Node
		var server *miniredis.Miniredis
		var link *bubble.Link
		for range 3 {
			server, _ = bubble.Redis(t)
			link = bubble.NewLink(server)
			nodes = append(nodes, link.Client(t))
		}
		m, err := NewRedlock(nodes, Config{OperationTimeout: time.Second, Expiry: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Close() })
		f(t, m, server, link, func() int {
			s := &m.peers[2].settler
			s.mu.Lock()
			defer s.mu.Unlock()
			return len(s.pending)
		})
	})
}

// lockAndUnlock acquires a lease and releases it.
func lockAndUnlock(t *testing.T, m *Manager, key string) {
	t.Helper()
	l := m.NewLock(key)
	if err := l.TryLock(context.Background()); err != nil {
		t.Fatal(err)
	}
	_ = l.Unlock(context.Background()) // names the last node
	if l.Held() {
		t.Fatal("it is held")
	}
}

func TestPendingReleasesAreBounded(t *testing.T) {
	withPendingReleases(t, func(t *testing.T, m *Manager, _ *miniredis.Miniredis, link *bubble.Link, pending func() int) {
		link.Silence()
		s := &m.peers[2].settler
		for i := range maxPendingReleases + 10 {
			l := newLease(m.NewLock(strconv.Itoa(i)), 3)
			s.add(l)
			s.add(l) // the same
		}
		if n := pending(); n != maxPendingReleases {
			t.Errorf("%d pending, want %d", n, maxPendingReleases)
		}
	})
}

// Commands to a node that did not answer are undone when it is back.
func TestPendingReleasesAreSettled(t *testing.T) {
	withPendingReleases(t, func(t *testing.T, m *Manager, server *miniredis.Miniredis, link *bubble.Link, pending func() int) {
		lockAndUnlock(t, m, "warm")
		link.Hold(bubble.ToServer)
		for i := range 10 {
			lockAndUnlock(t, m, strconv.Itoa(i))
		}
		time.Sleep(10 * time.Second)
		if n := pending(); n == 0 || n > 10 { // what was not sent by then was withdrawn
			t.Errorf("%d pending, want up to 10", n)
		}
		link.Release(bubble.ToServer) // what was held arrives, and is undone
		time.Sleep(10 * time.Second)
		if keys := server.Keys(); len(keys) > 0 {
			t.Errorf("%v are left", keys)
		}
		time.Sleep(2 * time.Hour) // nothing can turn up any more
		if n := pending(); n != 0 {
			t.Errorf("%d pending are left", n)
		}
	})
}
