package redlock_test

import (
	"crypto/tls"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// withOpenConnection runs f with a server, and a Manager with an open connection to it: without TLS, and with it.
func withOpenConnection(t *testing.T, f func(*testing.T, *site, *redlock.Manager)) {
	t.Parallel()
	t.Run("plain", func(t *testing.T) {
		s, m := connectTo(t, redistest.Start(t), nil)
		f(t, s, m)
	})
	t.Run("TLS", func(t *testing.T) {
		s, m := overTLS(t)
		f(t, s, m)
	})
}

// overTLS returns a Manager whose pool does not notice that the server closes a connection.
func overTLS(t *testing.T) (*site, *redlock.Manager) {
	server := redistest.Start(t, redistest.WithTLS(redistest.NewCertificates(t)))
	return connectTo(t, server, server.TLS())
}

func connectTo(t *testing.T, server *redistest.Server, secure *tls.Config) (*site, *redlock.Manager) {
	s := &site{[]*redistest.Server{server}, []*redistest.Proxy{redistest.NewProxy(t, server.Addr())}}
	m := s.manager(t, redlock.Config{Attempts: 1, OperationTimeout: 5 * time.Second}, func(o *redis.Options) { o.TLSConfig = secure })
	for _, l := range []*redlock.Lock{m.NewLock("plain"), m.NewLock("fenced", redlock.WithFencingToken("other"))} { // loads the scripts
		must.Succeed(t, l.TryLock(t.Context()))
		mustRelease(t, l)
	}
	return s, m
}

// A lost reply looks like a connection that was closed while it was idle. So the command is executed twice.
func TestRepeatedAcquisitionKeepsItsTokenAndWrites(t *testing.T) {
	withOpenConnection(t, func(t *testing.T, s *site, m *redlock.Manager) {
		writes := func() int {
			n, _ := strconv.Atoi(s.servers[0].Client().InfoMap(t.Context(), "persistence").Item("Persistence", "rdb_changes_since_last_save"))
			return n
		}
		before := writes()
		must.Succeed(t, m.NewLock("once", redlock.WithFencingToken("once-counter")).TryLock(t.Context()))
		once := writes() - before

		l := m.NewLock("k", redlock.WithFencingToken("counter"))
		s.proxies[0].CutOnReply("")
		must.Succeed(t, l.TryLock(t.Context()))
		s.wantCuts(t)
		if twice := writes() - before - once; l.FencingToken() != 1 || twice != once+1 {
			t.Errorf("token %d after %d writes, want 1 after %d: WAIT needs one of the second copy", l.FencingToken(), twice, once+1)
		}
	})
}

func TestRepeatedSetIsNotContention(t *testing.T) {
	withOpenConnection(t, func(t *testing.T, s *site, m *redlock.Manager) {
		s.proxies[0].CutOnReply("")
		if err := m.NewLock("k").TryLock(t.Context()); quorumError(t, err).Contended() {
			t.Errorf("the error is %v", err)
		}
		s.wantFree(t, "k")
	})
}

func TestRepeatedReleaseIsNoLoss(t *testing.T) {
	withOpenConnection(t, func(t *testing.T, s *site, m *redlock.Manager) {
		l := m.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		s.proxies[0].CutOnReply("")
		if err := l.Unlock(t.Context()); !errors.Is(err, redlock.ErrInconclusive) || errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("the error is %v", err)
		}
		s.wantFree(t, "k")
	})
}

// The first copy may still be on its way, and create the key after the release.
func TestLateCopyOfARepeatedSetIsUndone(t *testing.T) {
	t.Parallel()
	s, m := overTLS(t)
	admin, l := s.servers[0].Client(), m.NewLock("k")
	must.Succeed(t, admin.ClientKillByFilter(t.Context(), "TYPE", "normal").Err())
	must.Succeed(t, l.TryLock(t.Context()))
	value := s.at(t, 0, "k")
	mustRelease(t, l)
	must.Succeed(t, admin.Set(t.Context(), "k", value, time.Minute).Err())
	s.wantFree(t, "k")
}

// The first copy may have ended the term, and the delay may be for the next one.
func TestRepeatedReleaseEndsNoLockDelay(t *testing.T) {
	t.Parallel()
	s, m := overTLS(t)
	admin := s.servers[0].Client()
	a, _ := delayed(m)
	must.Succeed(t, a.TryLock(t.Context()))
	must.Succeed(t, admin.Del(t.Context(), "k", "k:timer").Err())
	must.Succeed(t, admin.ClientKillByFilter(t.Context(), "TYPE", "normal").Err())
	_ = a.Unlock(t.Context())
	if err := a.TryLock(t.Context()); redlock.DelayOf(err) == 0 {
		t.Errorf("the error is %v", err)
	}
}
