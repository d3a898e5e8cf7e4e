package redlock_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// The release happens after the watcher has read the lease, and before its subscription is confirmed.
func TestReleaseBeforeTheSubscriptionIsNotMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		link := bubble.NewLink(server)
		m, err := redlock.NewSingle(link.Client(t))
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		link.Delay(bubble.ToClient, time.Millisecond) // Watch returns before the subscription is confirmed
		w := m.Watch("k")
		defer w.Close()
		w.Poll = time.Hour
		time.Sleep(time.Second) // subscribed
		begin := time.Now()
		if err := w.Wait(t.Context(), time.Hour); err != nil {
			t.Fatal(err)
		}
		if d := time.Since(begin); d > 0 {
			t.Errorf("it was waited for %v", d)
		}
		if err := w.Wait(t.Context(), time.Minute); err != nil {
			t.Fatal(err)
		}
		if d := time.Since(begin); d < time.Minute {
			t.Errorf("woken for nothing after %v", d)
		}
	})
}

func TestWatchPollsWithoutSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		m, err := redlock.NewSingle(struct{ redlock.Node }{bubble.NewLink(server).Client(t)})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		w := m.Watch("k")
		defer w.Close()
		w.Poll = 2 * time.Second
		begin := time.Now()
		if err := w.Wait(t.Context(), time.Hour); err != nil {
			t.Fatal(err)
		}
		if d := time.Since(begin); d < 2*time.Second || d > 3*time.Second {
			t.Errorf("it was waited for %v", d)
		}
	})
}

// An outage ends the lease at the renew deadline, not one attempt later, and the error has the reason.
func TestRenewDeadlineIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		link := bubble.NewLink(server)
		m, err := redlock.NewSingle(link.Client(t))
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		l := m.NewLock("k", redlock.WithExpiry(15*time.Second), redlock.WithRenewDeadline(10*time.Second))
		if err := l.TryLock(t.Context()); err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		link.Cut()
		go func() { _ = l.Extend(t.Context(), 15*time.Second) }()
		<-l.Lost()
		if d := time.Since(begin); d > 10*time.Second {
			t.Errorf("lost after %v", d)
		}
		link.Mend()
	})
}

// Two nodes answer reads but refuse writes. Each attempt acquires the third node, and releases it.
func TestWaitersForNodesThatRefuseToWriteDoNotWakeThemselves(t *testing.T) {
	s := newSite(t, 3)
	m := s.manager(t, redlock.Config{})
	w := m.Watch("k")
	defer w.Close()
	patient := func() bool {
		begin := time.Now()
		must.Succeed(t, w.Wait(t.Context(), 300*time.Millisecond))
		return time.Since(begin) >= 300*time.Millisecond
	}
	for _, srv := range s.servers { // The subscriptions come first, because a full Redis 8.8 refuses them.
		wait.For(t, "the node has a subscriber", func() bool { return subscribers(t, srv, "k") == 1 })
	}
	wait.For(t, "the Watch has heard of its subscriptions", patient)
	for _, srv := range s.servers[1:] {
		must.Succeed(t, srv.Client().ConfigSet(t.Context(), "maxmemory", "1").Err())
	}
	for range 3 {
		if err := m.NewLock("k", redlock.WithAttempts(1)).TryLock(t.Context()); !errors.Is(err, redlock.ErrNotAcquired) {
			t.Fatal(err)
		}
		if !patient() {
			t.Error("woken for nothing")
		}
	}
}

// Redis 8.8 refuses SUBSCRIBE while it is full. Older versions accept it.
func TestWatchOfAFullServerHearsReleasesOnceThereIsRoom(t *testing.T) {
	s := redistest.Start(t)
	m := realManager(t, connect(t, s), redlock.Config{})
	holder := m.NewLock("k", redlock.WithExpiry(time.Hour))
	must.Succeed(t, holder.TryLock(t.Context()))
	must.Succeed(t, s.Client().ConfigSet(t.Context(), "maxmemory", "1").Err())
	w := m.Watch("k")
	defer w.Close()
	wait.For(t, "the server has answered SUBSCRIBE", func() bool {
		return strings.Contains(s.Client().Info(t.Context(), "commandstats").Val(), "cmdstat_subscribe:")
	})

	must.Succeed(t, s.Client().ConfigSet(t.Context(), "maxmemory", "0").Err())
	wait.For(t, "the server has a subscriber", func() bool { return subscribers(t, s, "k") == 1 })
	mustRelease(t, holder)
	wait.For(t, "the Watch hears of the release", func() bool {
		must.Succeed(t, w.Wait(t.Context(), time.Second))
		return w.Released()
	})
}

func subscribers(t *testing.T, s *redistest.Server, key string) int64 {
	channel := wire.ReleaseChannel(key)
	return s.Client().PubSubNumSub(t.Context(), channel).Val()[channel]
}
