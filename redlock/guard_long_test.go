//go:build long || !race

package redlock_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestRestartGuard(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]redlock.LockOption{
		"plain":          nil,
		"quorum fencing": {redlock.WithQuorumFencing("fence")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testRestartGuard(t, opts)
		})
	}
}

func testRestartGuard(t *testing.T, opts []redlock.LockOption) {
	const ttl = 6 * time.Second // a server is restarted meanwhile, on a busy machine
	cfg := redlock.Config{Expiry: ttl, OperationTimeout: time.Second}
	s := newSite(t, 3)
	careless := s.manager(t, cfg).NewLock("k", opts...)
	cfg.RestartGuard = true
	careful := s.manager(t, cfg).NewLock("k", opts...)
	s.awaitUptime(t, ttl)

	// Given a lease on the servers 0 and 1,
	must.Succeed(t, careful.TryLock(t.Context()))
	mustRelease(t, careful)
	unreachable := redistest.NewProxy(t, s.servers[2].Addr())
	nodes := append(s.clients(t)[:2], dial(t, unreachable.Addr()))
	unreachable.Refuse()
	holder := manager(t, nodes, cfg).NewLock("k", opts...)
	must.Succeed(t, holder.TryLock(t.Context()))
	acquired := time.Now()
	if s.at(t, 2, "k") != "" {
		t.Fatal("the lease is on server 2 as well")
	}

	// when server 1 forgets it,
	s.servers[1].RestartEmpty()

	// then without the guard there are two holders,
	must.Succeed(t, careless.TryLock(t.Context()))
	if !holder.Held() || !careless.Held() {
		t.Fatalf("held by the first: %v, by the second: %v; the test was too slow (%v) or shows nothing", holder.Held(), careless.Held(), time.Since(acquired))
	}
	mustRelease(t, careless)

	// with it one, although server 1 has granted,
	err := careful.TryLock(t.Context())
	wantIs(t, err, redlock.ErrNotAcquired)
	q := quorumError(t, err)
	if why := q.NodeErrors[1]; q.Contended() || len(q.NodeErrors) != 1 || why == nil ||
		!strings.Contains(why.Error(), "up for") || !strings.Contains(why.Error(), "RestartGuard") {
		t.Errorf("contended: %v, error: %v", q.Contended(), err)
	}
	if !holder.Held() {
		t.Fatalf("after %v the first is not held any more: the test was too slow", time.Since(acquired))
	}
	(&site{servers: s.servers[1:]}).wantFree(t, "k") // what they granted is undone

	// and server 1 counts again when the forgotten lease has expired.
	s.proxies[0].Refuse()
	wait.For(t, "the server counts again", func() bool { return careful.TryLock(t.Context()) == nil })
	if up := time.Since(acquired); up < ttl || holder.Held() {
		t.Errorf("after %v a lease of %v was granted again; held by the first: %v", up, ttl, holder.Held())
	}
}
