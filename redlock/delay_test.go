package redlock_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// delayed returns a Lock of a new contender with a lock delay, and its Witness.
func delayed(m *redlock.Manager, opts ...redlock.LockOption) (*redlock.Lock, *redlock.Witness) {
	w := m.NewWitness("k", "counter", logr.Logger{})
	return m.NewLock("k", append(opts, redlock.WithQuorumFencing("counter"), redlock.WithLockDelay(w), redlock.WithAttempts(1))...), w
}

// wantLockAfter fails the test unless l acquires the lease after d.
func wantLockAfter(t *testing.T, l *redlock.Lock, d time.Duration) {
	t.Helper()
	begin := time.Now()
	must.Succeed(t, l.Lock(t.Context()))
	if took := time.Since(begin); (took - d).Abs() > 20*time.Millisecond {
		t.Errorf("it acquired the lease after %v, want %v", took, d)
	}
	synctest.Wait()
}

func (w world) del(keys string) {
	for _, s := range w {
		for key := range strings.FieldsSeq(keys) {
			s.Del(key)
		}
	}
}

func TestVolatileTokensGrowWhenNobodyRemembersThem(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		var last uint64
		for range 2 {
			m := w.instance(t, redlock.Config{Volatile: true}).Manager
			l, _ := delayed(m)
			must.Succeed(t, l.Lock(t.Context()))
			if l.FencingToken() <= last {
				t.Errorf("token %d follows %d", l.FencingToken(), last)
			}
			last = l.FencingToken()
			must.Succeed(t, l.Unlock(t.Context()))
			must.Succeed(t, m.Close())
			w.del("k k:timer k:term counter")
		}
	})
}

func TestLateUnlockDoesNotEndTheDelayOfTheNextHolder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		m := w.instance(t, redlock.Config{}).Manager
		a, _ := delayed(m, redlock.WithAutoRenew(10*time.Second))
		b, _ := delayed(m)
		wantLockAfter(t, a, 0)
		w.del("k")
		must.Succeed(t, b.TryLockAfterDelay(t.Context()))
		synctest.Wait()
		w.del("k k:timer")
		wantIs(t, a.Unlock(t.Context()), redlock.ErrLockLost)
		if err := a.TryLock(t.Context()); redlock.DelayOf(err) != 30*time.Second || !strings.Contains(err.Error(), "evicted") {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestRestartFromAnOlderSnapshotDelaysANewcomer(t *testing.T) {
	s := newSite(t, 1)
	cfg := redlock.Config{OperationTimeout: 5 * time.Second}
	a, _ := delayed(s.manager(t, cfg))
	must.Succeed(t, a.TryLock(t.Context()))
	mustRelease(t, a)
	must.Succeed(t, s.servers[0].Client().Save(t.Context()).Err())
	must.Succeed(t, a.TryLock(t.Context()))
	s.servers[0].Restart()
	b, _ := delayed(s.manager(t, cfg))
	if err := b.TryLock(t.Context()); redlock.DelayOf(err) == 0 || !strings.Contains(err.Error(), "restarted") {
		t.Fatalf("the error is %v", err)
	}
	wantIs(t, a.Unlock(t.Context()), redlock.ErrLockLost)
	if must.Succeed(t, b.TryLock(t.Context())); b.FencingToken() != 3 {
		t.Errorf("token %d follows 2", b.FencingToken())
	}
}

// As with a virtual machine that is restored: the keys agree with each other, and the replication ID is the same.
func TestRollbackOnTheSameServerDelaysAWitness(t *testing.T) {
	s := newSite(t, 1)
	admin, m := s.servers[0].Client(), s.manager(t, redlock.Config{})
	a, _ := delayed(m)
	b, _ := delayed(m)
	must.Succeed(t, a.TryLock(t.Context()))
	mustRelease(t, a)
	counter, record := s.at(t, 0, "counter"), s.at(t, 0, "k:term")
	must.Succeed(t, a.TryLock(t.Context()))
	wantIs(t, b.TryLock(t.Context()), redlock.ErrNotAcquired)
	must.Succeed(t, admin.FlushAll(t.Context()).Err())
	must.Succeed(t, admin.MSet(t.Context(), "counter", counter, "k:term", record).Err())
	if err := b.TryLock(t.Context()); redlock.DelayOf(err) == 0 || !strings.Contains(err.Error(), "gone back") {
		t.Fatalf("the error is %v", err)
	}
	wantIs(t, a.Unlock(t.Context()), redlock.ErrLockLost)
	if must.Succeed(t, b.TryLock(t.Context())); b.FencingToken() != 3 {
		t.Errorf("token %d follows 2", b.FencingToken())
	}
}

// The lease of an earlier term is back, so the delay could be that of a term which has survived the restart.
func TestHigherCounterBeginsADelayAgainOnlyIfThisServerHadIt(t *testing.T) {
	s := newSite(t, 1)
	cfg := redlock.Config{OperationTimeout: 5 * time.Second}
	a, _ := delayed(s.manager(t, cfg))
	late, _ := delayed(s.manager(t, cfg))
	must.Succeed(t, a.TryLock(t.Context()))
	must.Succeed(t, s.servers[0].Client().Save(t.Context()).Err())
	mustRelease(t, a)
	must.Succeed(t, a.TryLock(t.Context()))
	wantIs(t, late.TryLock(t.Context()), redlock.ErrNotAcquired)
	s.servers[0].Restart()
	first, _ := delayed(s.manager(t, cfg))
	wantIs(t, first.TryLock(t.Context()), redlock.ErrNotAcquired)
	timer := s.at(t, 0, "k:timer")

	wait.For(t, "the late contender has raised the counter", func() bool {
		return late.TryLock(t.Context()) != nil && s.at(t, 0, "counter") == "2"
	})
	if now := s.at(t, 0, "k:timer"); now != timer || !strings.HasSuffix(now, "delay server") {
		t.Errorf("a counter from before the restart has changed the delay from %q to %q", timer, now)
	}

	must.Succeed(t, s.servers[0].Client().Set(t.Context(), "counter", 1, 0).Err())
	wantIs(t, late.TryLock(t.Context()), redlock.ErrNotAcquired)
	if now := s.at(t, 0, "k:timer"); !strings.HasSuffix(now, "delay counter") {
		t.Errorf("after a rollback on the same server the delay is %q", now)
	}
}

func TestUserWithoutTheRecordHasALockDelayFromWhatItSaw(t *testing.T) {
	s := newSite(t, 1)
	admin := s.servers[0].Client()
	must.Succeed(t, admin.ACLSetUser(t.Context(), "u", strings.Fields("on >p ~k ~counter +get +set +del +incr +pttl +pexpire +eval +evalsha +ping")...).Err())
	var asked atomic.Int32
	m := s.manager(t, redlock.Config{OperationTimeout: 5 * time.Second, Logger: funcr.New(func(_, line string) {
		if strings.Contains(line, "~k:term ~k:timer +info") {
			asked.Add(1)
		}
	}, funcr.Options{})}, func(o *redis.Options) { o.Username, o.Password = "u", "p" })
	a, _ := delayed(m)
	b, _ := delayed(m)
	must.Succeed(t, a.TryLock(t.Context()))
	must.Succeed(t, a.Extend(t.Context(), 30*time.Second))
	wantIs(t, b.TryLock(t.Context()), redlock.ErrNotAcquired)
	must.Succeed(t, admin.FlushAll(t.Context()).Err())
	if err := b.TryLock(t.Context()); redlock.DelayOf(err) == 0 {
		t.Fatalf("the error is %v", err)
	}
	wantIs(t, a.Unlock(t.Context()), redlock.ErrLockLost)
	if must.Succeed(t, b.TryLock(t.Context())); b.FencingToken() != 2 {
		t.Errorf("token %d follows 1", b.FencingToken())
	}
	wait.For(t, "each contender has named the rights once", func() bool { return asked.Load() == 2 })
}

func TestFullServerStillRenewsAndReleases(t *testing.T) {
	s := newSite(t, 1)
	a, _ := delayed(s.manager(t, redlock.Config{}))
	must.Succeed(t, a.TryLock(t.Context()))
	must.Succeed(t, s.servers[0].Client().ConfigSet(t.Context(), "maxmemory", "1").Err())
	must.Succeed(t, a.Extend(t.Context(), 30*time.Second))
	mustRelease(t, a)
	must.Succeed(t, s.servers[0].Client().ConfigSet(t.Context(), "maxmemory", "0").Err())
	must.Succeed(t, a.TryLock(t.Context()))
}
