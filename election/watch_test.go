package election

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestWatchSendsEveryChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		m, err := redlock.NewSingle(bubble.NewLink(server).Client(t))
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		seen := Watch(ctx, m, "ns", "name")
		want := func(identity string, epoch uint64, within time.Duration) {
			t.Helper()
			select {
			case l := <-seen:
				if l.Identity != identity || l.Epoch != epoch {
					t.Fatalf("Watch tells %+v, want %s under %d", l, identity, epoch)
				}
			case <-time.After(within):
				t.Fatalf("Watch tells nothing, want %s under %d: %v", identity, epoch, h)
			}
		}
		want("", 0, time.Second)
		time.Sleep(time.Minute)
		a := newCandidate(t, h, server, "a").run()
		want("a", 1, 1010*time.Millisecond)
		time.Sleep(time.Minute)
		a.end()
		want("", 0, 10*time.Millisecond)
		b := newCandidate(t, h, server, "b").run()
		want("b", 2, 50*time.Millisecond)
		time.Sleep(time.Minute)
		select {
		case l := <-seen:
			t.Errorf("Watch tells %+v, and nothing has changed", l)
		default:
		}

		// A slow reader receives the latest leader only; a crash is noticed when the TTL is over.
		newCandidate(t, h, server, "c").run()
		synctest.Wait()
		b.link.Silence()
		time.Sleep(time.Minute)
		want("c", 3, time.Millisecond)

		cancel()
		if l, ok := <-seen; ok {
			t.Errorf("Watch tells %+v after its end", l)
		}
	})
}

func TestWatchWithoutSubscriptionsPollsEveryTwoSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		redis, _ := bubble.Redis(t)
		a := newCandidate(t, newHistory(), redis, "a").run()
		time.Sleep(time.Second)
		link := bubble.NewLink(redis)
		m, err := redlock.NewSingle(struct{ redlock.Node }{link.Client(t)})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		seen := Watch(t.Context(), m, "ns", "name")
		<-seen
		var reads atomic.Int32
		redis.Server().SetPreHook(func(_ *server.Peer, command string, _ ...string) bool {
			if command == "PTTL" {
				reads.Add(1)
			}
			return false
		})
		time.Sleep(time.Minute)
		if n := reads.Load(); n < 29 || n > 46 { // Watch reads every 1.3s to 2s.
			t.Errorf("it has read the lease %d times in a minute", n)
		}
		a.end()
		time.Sleep(2 * time.Second)
		select {
		case l := <-seen:
			if l.Identity != "" {
				t.Errorf("Watch tells %+v, and nobody leads", l)
			}
		default:
			t.Error("the release was not noticed")
		}
	})
}

func TestWatchOfNoElectionClosesItsChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		m, err := redlock.NewSingle(bubble.NewLink(server).Client(t))
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []<-chan Leader{Watch(t.Context(), nil, "ns", "name"), Watch(t.Context(), m, "ns", "")} {
			if _, ok := <-c; ok {
				t.Error("it tells something")
			}
		}
		c := Watch(t.Context(), m, "ns", "name")
		<-c
		_ = m.Close()
		if _, ok := <-c; ok {
			t.Error("it tells something of a manager that is closed")
		}
	})
}
