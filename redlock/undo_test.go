package redlock_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// answerReleases intercepts n releases of key on every server. Each gets an answer that leaves open whether the release was
// executed, as a proxy gives it, but it was not.
func (w world) answerReleases(key string, n int) (asked *atomic.Int64) {
	asked = new(atomic.Int64)
	for _, s := range w {
		var here atomic.Int64
		s.Server().SetPreHook(func(c *server.Peer, cmd string, args ...string) bool {
			if !strings.HasPrefix(cmd, "EVAL") || len(args) != 5 || args[2] != key || !strings.HasSuffix(args[4], ":released") {
				return false
			}
			asked.Add(1)
			if here.Add(1) > int64(n) {
				return false
			}
			c.WriteError("ERR upstream failure")
			return true
		})
	}
	return asked
}

// The answer to a release leaves open whether it was executed. It is repeated until that is known.
func TestReleaseOfUnknownOutcomeIsSettled(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: time.Hour})
		p.warmUp(t)
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		asked := w.answerReleases("k", 4)
		wantIs(t, l.Unlock(t.Context()), redlock.ErrLockLost)
		if w.holding("k") != len(w) {
			t.Fatal("it has been released: this test proves nothing")
		}
		time.Sleep(time.Minute)
		w.wantFree(t, "k")
		if n := asked.Load(); n > int64(10*len(w)) {
			t.Errorf("%d releases", n)
		}
	})
}

// The connections with the release do not answer for twenty minutes, and the clients have no timeout. The release is repeated over
// other connections.
func TestReleaseThatIsNeverAnsweredIsSettled(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		var nodes []redlock.Node
		var links []*bubble.Link
		for _, server := range w {
			link := bubble.NewLink(server)
			nodes, links = append(nodes, link.Client(t, withReadTimeout(-1))), append(links, link)
		}
		l := manager(t, nodes, redlock.Config{Expiry: 30 * time.Minute}).NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait() // until it is on every node
		for _, link := range links {
			link.Delay(bubble.ToServer, 20*time.Minute)
		}
		wantIs(t, l.Unlock(t.Context()), redlock.ErrLockLost)
		for _, link := range links {
			link.Delay(bubble.ToServer, 0)
		}
		time.Sleep(10 * time.Second)
		w.wantFree(t, "k")
		time.Sleep(20 * time.Minute) // it arrives
	})
}

// A client that repeats commands is refused because of its own first copy, with a handle that was refused by another holder
// before.
func TestLostReplyAfterContentionIsNotContention(t *testing.T) {
	const ot = 500 * time.Millisecond
	s := newSite(t, 1)
	node := struct{ redlock.Node }{s.clients(t, func(o *redis.Options) { o.MaxRetries = 3 })[0]}
	m := realManager(t, []redlock.Node{node}, redlock.Config{Attempts: 1, OperationTimeout: ot})
	key := redistest.Key(t)
	holder, l := m.NewLock(key), m.NewLock(key)
	must.Succeed(t, holder.TryLock(t.Context()))
	for range 2 {
		if q := quorumError(t, l.TryLock(t.Context())); !q.Contended() {
			t.Fatal(q)
		}
	}
	mustRelease(t, holder)
	s.proxies[0].CutOnReply(key)
	if err := l.TryLock(t.Context()); err == nil {
		mustRelease(t, l)
	} else if quorumError(t, err).Contended() {
		t.Errorf("error is %v, but the lease was free", err)
	}
	time.Sleep(3 * ot)
	s.wantFree(t, key)
}

// The release of a cancelled acquisition is executed before the SET, and answered after it.
func TestReleaseExecutedBeforeTheSet(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{OperationTimeout: time.Second, Attempts: 1, Expiry: time.Hour})
		p.warmUp(t)
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 300*time.Millisecond) })
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		async(t, func() { wantIs(t, p.NewLock("k").TryLock(ctx), context.DeadlineExceeded) })
		time.Sleep(20 * time.Millisecond) // the SET is on its way
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 0); l.Delay(bubble.ToClient, 600*time.Millisecond) })
		time.Sleep(80 * time.Millisecond) // the answer to the release is
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 0) })
		time.Sleep(220 * time.Millisecond)
		if w.holding("k") != len(w) {
			t.Fatal("the SET has not come after the release: this test proves nothing")
		}
		time.Sleep(time.Minute)
		w.wantFree(t, "k")
	})
}

// After a refusal there is nothing to undo.
func TestRefusedAcquisitionCostsOneCommand(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		holder, p := w.instance(t, redlock.Config{}).NewLock("k"), w.instance(t, redlock.Config{Attempts: 1})
		must.Succeed(t, holder.TryLock(t.Context()))
		p.warmUp(t)
		var commands atomic.Int64
		w[0].Server().SetPreHook(func(_ *server.Peer, cmd string, _ ...string) bool {
			if cmd == "SET" || strings.HasPrefix(cmd, "EVAL") { // not what scripts call
				commands.Add(1)
			}
			return false
		})
		for name, opts := range map[string][]redlock.LockOption{"plain": nil, "script": {redlock.WithMetadata("m")}} {
			_ = p.NewLock("k", opts...).TryLock(t.Context()) // checks once whether the key is a lease, and loads the script
			synctest.Wait()
			commands.Store(0)
			wantIs(t, p.NewLock("k", opts...).TryLock(t.Context()), redlock.ErrNotAcquired)
			synctest.Wait()
			if n := commands.Load(); n != 1 {
				t.Errorf("%s: %d commands", name, n)
			}
		}
	})
}

// A user without rights on channels can release leases, but no waiter is notified.
func TestReleaseByAUserWithoutChannels(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		for _, srv := range s.servers {
			must.Succeed(t, srv.Client().ACLSetUser(t.Context(), "quiet", "on", ">secret", "~*", "resetchannels", "+@all").Err())
		}
		var nodes []redlock.Node
		for _, srv := range s.servers {
			nodes = append(nodes, dial(t, srv.Addr(), asUser("quiet", "secret")))
		}
		l := realManager(t, nodes, redlock.Config{}).NewLock(redistest.Key(t))
		must.Succeed(t, l.TryLock(t.Context()))
		mustRelease(t, l)
		s.wantFree(t, l.Key()) // the script is known by now
		before := calls(t, s.servers[0], "evalsha")
		must.Succeed(t, l.TryLock(t.Context()))
		s.awaitOnAll(t, l.Key()) // a release that overtakes the SET is repeated
		mustRelease(t, l)
		s.wantFree(t, l.Key())
		if n := calls(t, s.servers[0], "evalsha") - before; n != 1 {
			t.Errorf("the release took %d commands", n)
		}
	})
}

func asUser(name, password string) func(*redis.Options) {
	return func(o *redis.Options) { o.Username, o.Password = name, password }
}
