package redlock_test

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// slowRetries makes a call that retries, or waits for an expiry, take longer than wait.Timeout.
var slowRetries = redlock.Config{RetryDelay: time.Hour, Expiry: time.Hour}

// wantReportedAtOnce fails the test unless Lock and TryLock return at once, with all words in the error, and leave no key.
// m must have the configuration slowRetries.
func wantReportedAtOnce(t *testing.T, m *redlock.Manager, words []string, opts ...redlock.LockOption) {
	t.Helper()
	for name, acquire := range map[string]func(*redlock.Lock, context.Context) error{"TryLock": (*redlock.Lock).TryLock, "Lock": (*redlock.Lock).Lock} {
		begin := time.Now()
		err := acquire(m.NewLock("k", opts...), bounded(t))
		if d := time.Since(begin); d > wait.Timeout {
			t.Errorf("%s took %v", name, d)
		}
		for _, w := range words {
			if err == nil || !strings.Contains(err.Error(), w) {
				t.Errorf("%s: error is %v, want one that says %q", name, err, w)
			}
		}
	}
}

func TestClosedClientIsReportedAtOnce(t *testing.T) {
	for _, n := range []int{1, 3} {
		t.Run(modeOf(n), func(t *testing.T) {
			nodes := connect(t, redistest.StartN(t, n)...)
			m := realManager(t, nodes, slowRetries)
			for _, node := range nodes {
				must.Succeed(t, node.(*redis.Client).Close())
			}
			wantReportedAtOnce(t, m, []string{"client is closed", "close the Manager first"})
		})
	}
}

func TestForbiddenScriptsAreReportedAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		args  []string
		words []string
	}{
		"renamed":   {[]string{"--rename-command", "EVAL", "", "--rename-command", "EVALSHA", ""}, []string{"unknown command", "EVAL", "allow"}},
		"forbidden": {[]string{"--user", "default", "on", "nopass", "~*", "&*", "+@all", "-eval", "-evalsha"}, []string{"NOPERM", "eval", "allow"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := redistest.Start(t, redistest.WithAOF(), redistest.WithArgs(c.args...))
			m := realManager(t, connect(t, s), slowRetries)
			wantReportedAtOnce(t, m, append(c.words, "scripts, which renew and release leases"))
			if n := s.Client().Exists(t.Context(), "k").Val(); n != 0 {
				t.Error("a lease is there that can be neither renewed nor released")
			}
			wantReportedAtOnce(t, m, c.words, redlock.WithFencingToken("f"))
			wantFaults(t, m.Verify(t.Context()), append(c.words, "scripts"))
		})
	}
}

func TestPlainClientOfAClusterIsReportedAtOnce(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	for _, s := range members {
		m := realManager(t, connect(t, s), slowRetries)
		if l := m.NewLock("k"); l.TryLock(t.Context()) == nil {
			mustRelease(t, l)
			continue // it has the slot
		}
		wantReportedAtOnce(t, m, []string{"MOVED", "redis.NewClusterClient"})
		wantReportedAtOnce(t, m, []string{"MOVED", "redis.NewClusterClient"}, redlock.WithFencingToken("f{k}"))
		guarded := realManager(t, connect(t, s), redlock.Config{RestartGuard: true}) // persistence is another matter
		wantFaults(t, guarded.Verify(t.Context()), []string{"node of a Redis Cluster", "redis.NewClusterClient"})
	}
}

// A refused password may be about to change. Lock waits for the expiry of its lease.
func TestRefusedPassword(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	change := func(password string) {
		must.Succeed(t, s.Client().ACLSetUser(t.Context(), "u", "reset", "on", ">"+password, "~*", "&*", "+@all").Err())
		_ = s.Client().Do(t.Context(), "CLIENT", "KILL", "USER", "u").Err() // none, the first time
	}
	change("old")
	c := redis.NewClient(&redis.Options{Addr: s.Addr(), Username: "u", Password: "new"})
	t.Cleanup(func() { _ = c.Close() })
	const expiry = 2 * time.Second
	m := realManager(t, []redlock.Node{c}, redlock.Config{Expiry: expiry})

	begin := time.Now()
	err := m.NewLock("k").Lock(t.Context())
	if err == nil || !strings.Contains(err.Error(), "WRONGPASS") || !strings.Contains(err.Error(), "password of the client") {
		t.Errorf("error is %v", err)
	}
	if d := time.Since(begin); d < expiry {
		t.Errorf("given up after %v", d)
	}

	acquired := make(chan error, 1)
	async(t, func() { acquired <- m.NewLock("k", redlock.WithExpiry(time.Hour)).Lock(t.Context()) })
	time.Sleep(expiry / 2)
	change("new")
	must.Succeed(t, <-acquired)
}

func TestRefusedPasswordEndsTheWaitAfterOneExpiry(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		const expiry = 10 * time.Second
		for _, server := range w {
			server.RequireAuth("unknown to the client")
		}
		begin := time.Now()
		err := w.instance(t, redlock.Config{Expiry: expiry}).NewLock("k").Lock(t.Context())
		if took := time.Since(begin); err == nil || took < expiry || took > expiry+2*time.Second {
			t.Errorf("Lock returns %v after %v", err, took)
		}
	})
}

func TestBusyHandleReturnsAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		holder, l := p.NewLock("k"), p.NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		acquired := make(chan error, 1)
		async(t, func() { acquired <- l.Lock(t.Context()) })
		time.Sleep(time.Second)
		begin := time.Now()
		wantIs(t, l.TryLock(t.Context()), redlock.ErrBusy)
		if d := time.Since(begin); d > 0 {
			t.Errorf("it took %v", d)
		}
		mustRelease(t, holder)
		must.Succeed(t, <-acquired)
		wantIs(t, l.TryLock(t.Context()), redlock.ErrAlreadyHeld)
	})
}

func TestPipelinerIsRefused(t *testing.T) {
	c := dial(t, redistest.Start(t).Addr())
	for name, node := range map[string]redlock.Node{"Pipeline": c.Pipeline(), "TxPipeline": c.TxPipeline()} {
		if _, err := redlock.New(node); err == nil || !strings.Contains(err.Error(), "nodes[0]") || !strings.Contains(err.Error(), "pipeline") {
			t.Errorf("%s: error is %v", name, err)
		}
	}
}

// A sum near the largest Duration must not become negative: clients would then retry without a pause.
func TestRetryDelayNearTheMaximum(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		for _, delay := range []time.Duration{math.MaxInt64, math.MaxInt64 / 4 * 3, math.MaxInt64 / 3 * 2} {
			p := w.instance(t, redlock.Config{RetryDelay: delay, Attempts: 3})
			for i := range w {
				must.Succeed(t, w[i].Set("k", "taken"))
			}
			before := w.commands()
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			if err := p.NewLock("k").TryLock(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("error is %v", err)
			}
			if n := (w.commands() - before) / len(w); n > 20 {
				t.Errorf("with %v there were %d commands", delay, n)
			}
		}
	})
}

func TestRenewingTooOftenIsRefused(t *testing.T) {
	m := realManager(t, []redlock.Node{dial(t, redistest.Start(t).Addr())}, redlock.Config{})
	err := m.NewLock("k", redlock.WithAutoRenew(1)).TryLock(t.Context())
	if err == nil || !strings.Contains(err.Error(), "WithAutoRenew") || !strings.Contains(err.Error(), "1ns") {
		t.Errorf("error is %v", err)
	}
}
