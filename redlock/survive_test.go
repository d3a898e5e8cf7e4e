package redlock_test

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestFlushedScriptsAreLoadedAgain(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		m := s.manager(t, redlock.Config{Expiry: 20 * time.Second})
		l := m.NewLock(redistest.Key(t), redlock.WithAutoRenew(20*time.Millisecond), redlock.WithMetadata("m"))
		flush := func() {
			for _, srv := range s.servers {
				must.Succeed(t, srv.Client().ScriptFlush(t.Context()).Err())
			}
		}
		for range 3 {
			flush()
			must.Succeed(t, l.TryLock(t.Context()))
			flush()
			time.Sleep(60 * time.Millisecond)
			flush()
			must.Succeed(t, l.Extend(t.Context(), 20*time.Second))
			flush()
			if _, held, err := m.Holder(t.Context(), l.Key()); !held || err != nil {
				t.Error(held, err)
			}
			flush()
			mustRelease(t, l)
		}
	})
}

func TestNodeThatRestartsEmptyGetsTheLeaseBack(t *testing.T) {
	// Given a lease that is renewed,
	s := newSite(t, 3)
	l := s.manager(t, redlock.Config{Expiry: 5 * time.Second}).NewLock(redistest.Key(t), redlock.WithAutoRenew(100*time.Millisecond), redlock.WithMetadata("m"))
	must.Succeed(t, l.TryLock(t.Context()))
	value := s.awaitOnAll(t, l.Key())
	// when one server restarts without data,
	s.servers[1].RestartEmpty()
	// then it soon has the lease again, with its value and a TTL,
	wait.For(t, "the lease is back", func() bool { return s.at(t, 1, l.Key()) == value })
	if ttl := s.servers[1].Client().PTTL(t.Context(), l.Key()).Val(); ttl < 3*time.Second || ttl > 5*time.Second {
		t.Errorf("its TTL is %v", ttl)
	}
	// the holder is not affected, and another server may fail.
	s.servers[0].RestartEmpty()
	wait.For(t, "the lease is back", func() bool { return s.at(t, 0, l.Key()) == value })
	if !l.Held() || isLost(l) {
		t.Error("the lease is lost")
	}
	mustRelease(t, l)
	s.wantFree(t, l.Key())
}

func TestMajorityThatRestartsEmptyIsALoss(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		l := s.manager(t, redlock.Config{Expiry: 5 * time.Second}).NewLock(redistest.Key(t), redlock.WithAutoRenew(100*time.Millisecond))
		must.Succeed(t, l.TryLock(t.Context()))
		majority := s.servers[:len(s.servers)/2+1]
		for _, srv := range majority {
			srv.Kill()
		}
		for _, srv := range majority {
			srv.RestartEmpty()
		}
		select {
		case <-l.Lost():
			s.wantFree(t, l.Key()) // nothing is created again, and the minority is undone
		case <-time.After(2 * time.Second):
			if len(majority) == 1 {
				t.Fatal("the loss is not reported")
			}
			// A renewal between the two restarts has healed the first node, and so saved the lease. The second node may take a TTL
			// longer: if its SET was unanswered when it was killed, it gets no other while that one could still arrive.
			s.awaitOnAll(t, l.Key())
			if !l.Held() {
				t.Error("the lease has ended, although every server has it")
			}
		}
	})
}

func TestPausedServerDoesNotLoseTheLease(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		l := s.manager(t, redlock.Config{Expiry: 10 * time.Second, OperationTimeout: 500 * time.Millisecond}).NewLock(redistest.Key(t), redlock.WithAutoRenew(50*time.Millisecond))
		must.Succeed(t, l.TryLock(t.Context()))
		for _, srv := range s.servers {
			srv.Stop()
		}
		time.Sleep(time.Second)
		for _, srv := range s.servers {
			srv.Continue()
		}
		time.Sleep(200 * time.Millisecond)
		if !l.Held() || isLost(l) {
			t.Fatal("the lease is lost")
		}
		mustRelease(t, l)
		s.wantFree(t, l.Key())
	})
}
