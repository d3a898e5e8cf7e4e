package redlock_test

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// guardUnit is the error of a server's uptime.
const guardUnit = time.Second

// awaitUptime waits until all servers have been up for long enough for a guarded lease of ttl.
func (s *site) awaitUptime(t testing.TB, ttl time.Duration) {
	t.Helper()
	for _, srv := range s.servers {
		wait.For(t, "the server has been up for long enough", func() bool {
			info := srv.Client().InfoMap(t.Context(), "server").Item("Server", "uptime_in_seconds")
			up, err := time.ParseDuration(info + "s")
			return err == nil && up >= ttl+guardUnit
		})
	}
}

// A node that restarted recently may still have the lease and the fencing token of a majority without it.
func TestRestartedNodeMayHaveTheLease(t *testing.T) {
	t.Parallel()
	const ttl = 5 * time.Second
	s := newSite(t, 3)
	m := s.manager(t, redlock.Config{Expiry: ttl, RestartGuard: true})
	s.awaitUptime(t, ttl)
	s.servers[1].RestartEmpty()
	l := m.NewLock("k", redlock.WithQuorumFencing("fence"), redlock.WithFenceFloor(func(context.Context) (uint64, error) { return 7, nil }))
	must.Succeed(t, l.TryLock(t.Context()))
	wait.For(t, "the lease and its token are there", func() bool {
		return s.at(t, 1, "fence") == "8" && s.at(t, 1, "k") == s.at(t, 0, "k")
	})
	must.Succeed(t, l.Extend(t.Context(), ttl)) // no question is asked any more
	mustRelease(t, l)
	s.wantFree(t, "k")
}

// With one Redis, the guard delays a lease until forgotten ones have expired. An attempt that fails because of the guard must not
// wake other waiters: they would wake each other without end.
func TestGuardedLockWaitsForARestartedServer(t *testing.T) {
	t.Parallel()
	onRealServers(t, func(t *testing.T, s *site) {
		t.Parallel()
		const ttl = time.Second
		// Begin late in a second. Servers count started seconds, so they soon report an uptime of one.
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1750 * time.Millisecond)))
		started := time.Now()
		for _, srv := range s.servers {
			srv.RestartEmpty()
		}
		released := s.servers[0].Client().Subscribe(t.Context(), "k:released")
		defer released.Close()
		_, err := released.Receive(t.Context())
		must.Succeed(t, err)
		messages := released.Channel()

		l := s.manager(t, redlock.Config{Expiry: ttl, OperationTimeout: ttl, RestartGuard: true}).NewLock("k")
		ctx := bounded(t)
		must.Succeed(t, l.Lock(ctx))
		if d := time.Since(started); d < ttl {
			t.Errorf("granted after %v", d)
		}
		select {
		case msg := <-messages:
			t.Errorf("a release was published: %v", msg)
		case <-time.After(50 * time.Millisecond):
		}
		if n := calls(t, s.servers[0], "set"); n > 60 {
			t.Errorf("there were %d attempts", n)
		}
		mustRelease(t, l)
	})
}

// calls returns how often a server has executed a command.
func calls(t testing.TB, s *redistest.Server, command string) int {
	t.Helper()
	stat := s.Client().InfoMap(t.Context(), "commandstats").Item("Commandstats", "cmdstat_"+command)
	n, _, _ := strings.Cut(strings.TrimPrefix(stat, "calls="), ",")
	count, err := strconv.Atoi(n)
	if err != nil {
		t.Fatalf("%s was executed %q times: %v", command, n, err)
	}
	return count
}

// The uptime is read where the lease is stored, with every kind of client. A node that may not return it does not count.
func TestGuardReadsTheUptimeOfEveryKindOfNode(t *testing.T) {
	t.Parallel()
	const ttl = 5 * time.Second
	s := newSite(t, 1)
	srv := s.servers[0]
	s.awaitUptime(t, ttl)
	must.Succeed(t, srv.Client().ACLSetUser(t.Context(), "elector", "on", ">secret", "~*", "&*", "+@all", "-info").Err())
	ring := redis.NewRing(&redis.RingOptions{Addrs: map[string]string{"a": srv.Addr()}})
	defer ring.Close()
	client := dial(t, srv.Addr())
	for name, node := range map[string]redlock.Node{
		"plain node": struct{ redlock.Node }{client},
		"client":     client,
		"ring":       ring,
	} {
		l := realManager(t, []redlock.Node{node}, redlock.Config{Expiry: ttl, RestartGuard: true}).NewLock("k")
		if err := l.TryLock(t.Context()); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		mustRelease(t, l)
	}

	refused := dial(t, srv.Addr(), func(o *redis.Options) { o.Username, o.Password = "elector", "secret" })
	err := realManager(t, []redlock.Node{refused}, redlock.Config{Expiry: ttl, RestartGuard: true, Attempts: 1}).NewLock("k").TryLock(t.Context())
	why := quorumError(t, err).NodeErrors[0]
	if why == nil || !strings.Contains(why.Error(), "uptime") || !strings.Contains(why.Error(), "RestartGuard") {
		t.Errorf("a node that may not be asked: %v", err)
	}
	if v := s.at(t, 0, "k"); v != "" { // it had granted, and TryLock has waited for that to be undone
		t.Errorf("there is left %q", v)
	}
}
