package redlock_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// readTimeouts are those of clients: none, go-redis's default, and a short one.
var readTimeouts = map[string]time.Duration{"no read timeout": -1, "default read timeout": 0, "short read timeout": 100 * time.Millisecond}

func withReadTimeout(d time.Duration) func(*redis.Options) {
	return func(o *redis.Options) { o.ReadTimeout = d }
}

func TestSilentNodeDoesNotDelayAcquisition(t *testing.T) {
	for name, timeout := range readTimeouts {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				p := w.instanceWithReadTimeout(t, timeout, redlock.Config{})
				for i, link := range p.links {
					link.Hold(bubble.Both)
					begin := time.Now()
					var locks []*redlock.Lock
					for j := range 5 {
						l := p.NewLock(fmt.Sprint("k", i, j))
						must.Succeed(t, l.TryLock(t.Context()))
						locks = append(locks, l)
					}
					if d := time.Since(begin); d > 0 {
						t.Errorf("the acquisitions without node %d took %v", i, d)
					}
					link.Release(bubble.Both)
					for _, l := range locks {
						_ = l.Unlock(t.Context())
						time.Sleep(time.Second)
						w.wantFree(t, l.Key())
					}
				}
			})
		})
	}
}

// A delayed SET belongs to the lease that is held when it arrives.
func TestLateSetOnASilentNodeBelongsToTheLease(t *testing.T) {
	// Given a lease whose SET has not reached one of the servers,
	s := newSite(t, 3)
	m := s.manager(t, redlock.Config{OperationTimeout: 500 * time.Millisecond})
	l := m.NewLock(redistest.Key(t))
	must.Succeed(t, l.TryLock(t.Context())) // the first command to a server is no SET
	s.awaitOnAll(t, l.Key())
	mustRelease(t, l)
	s.wantFree(t, l.Key())
	s.proxies[2].Hold(redistest.ToServer)
	must.Succeed(t, l.TryLock(t.Context()))
	wait.For(t, "the SET is on its way", func() bool { return s.proxies[2].Held(redistest.ToServer) > 0 })
	// when it arrives,
	s.proxies[2].Release(redistest.Both)
	wait.For(t, "the SET has arrived", func() bool { return s.at(t, 2, l.Key()) != "" })
	// then its key stays, belongs to the lease, and is deleted with it.
	time.Sleep(time.Second)
	if s.at(t, 2, l.Key()) != s.at(t, 0, l.Key()) {
		t.Fatal("what arrived late is not the lease's")
	}
	mustRelease(t, l)
	s.wantFree(t, l.Key())
}

func TestAcquisitionsWithASilentNodeLeaveNoGoroutines(t *testing.T) {
	for name, timeout := range readTimeouts {
		t.Run(name, func(t *testing.T) {
			// Given a silent node,
			servers := redistest.StartN(t, 3)
			nodes := []redlock.Node{dial(t, servers[0].Addr()), dial(t, servers[1].Addr(), withReadTimeout(timeout)), dial(t, servers[2].Addr())}
			m := realManager(t, nodes, redlock.Config{OperationTimeout: 2 * time.Second})
			servers[1].Stop()
			key := redistest.Key(t)
			// when a hundred leases are acquired,
			before := runtime.NumGoroutine()
			for range 100 {
				key += "x"
				must.Succeed(t, m.NewLock(key).TryLock(t.Context()))
			}
			// then at most one command for each lease waits,
			after := runtime.NumGoroutine()
			if after > before+110 {
				t.Errorf("%d goroutines before, %d right after", before, after)
			}
			// and before the leases expire none does, except a few in a client without timeouts.
			allowed := before + 2
			if timeout != 100*time.Millisecond {
				allowed += 32
			}
			wait.Within(t, 20*time.Second, "the goroutines are gone", func() bool { return runtime.NumGoroutine() <= allowed })
			t.Logf("goroutines: %d before, %d right after, %d later", before, after, runtime.NumGoroutine())
			servers[1].Continue()
			wait.For(t, "all goroutines are gone", func() bool { return runtime.NumGoroutine() <= before+2 })
		})
	}
}

func TestSilentMajorityIsNotContention(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		// Given three servers of which two do not answer,
		const ot = 500 * time.Millisecond // shorter than the timeout of the client, whose error would be another one
		p := w.instance(t, redlock.Config{OperationTimeout: ot, Attempts: 1})
		p.links[0].Hold(bubble.Both)
		p.links[2].Hold(bubble.Both)
		l := p.NewLock("k")
		// when a lease is requested,
		begin := time.Now()
		err := l.TryLock(t.Context())
		// then the error is returned in time and names the reason.
		if d := time.Since(begin); d < ot || d > 2*ot {
			t.Errorf("TryLock took %v", d)
		}
		wantIs(t, err, redlock.ErrNotAcquired)
		q := quorumError(t, err)
		if q.Succeeded != 1 || q.Required != 2 || len(q.NodeErrors) != 2 || q.NodeErrors[0] == nil || q.NodeErrors[2] == nil {
			t.Errorf("error is %#v", q)
		}
		if text := err.Error(); !strings.Contains(text, "did not answer") || strings.Contains(text, "held by") {
			t.Errorf("error is %q", text)
		}
		if l.Held() || isLost(l) {
			t.Error("a lease that was never acquired is held, or lost")
		}
		// When the servers are back, no key is left.
		p.links[0].Release(bubble.Both)
		p.links[2].Release(bubble.Both)
		time.Sleep(2 * ot)
		synctest.Wait()
		w.wantFree(t, l.Key())
	})
}

// The SET waits on its connection. The release takes another one and does not wait.
func TestLateSetLeavesNoOwnerlessKey(t *testing.T) {
	t.Parallel()
	onRealServers(t, func(t *testing.T, s *site) {
		const ot = 300 * time.Millisecond
		m := s.manager(t, redlock.Config{OperationTimeout: ot, Attempts: 1, Expiry: 20 * time.Second})
		key := redistest.Key(t)
		for _, p := range s.proxies[len(s.proxies)/2:] { // a majority
			p.HoldMatching(redistest.ToServer, "nx\r\n")
			p.HoldMatching(redistest.ToServer, "NX\r\n")
		}
		if err := m.NewLock(key).TryLock(t.Context()); !errors.Is(err, redlock.ErrNotAcquired) {
			t.Fatal(err)
		}
		s.wantFree(t, key)
		for _, p := range s.proxies {
			p.Release(redistest.Both)
		}
		time.Sleep(5 * ot) // they arrive, and are found
		s.wantFree(t, key)
	})
}

func TestAcquisitionIsUndoneWhenItsContextEnds(t *testing.T) {
	for name, dir := range map[string]redistest.Direction{"before the SET arrived": redistest.ToServer, "before the reply came": redistest.ToClient} {
		t.Run(name, func(t *testing.T) {
			onRealServers(t, func(t *testing.T, s *site) {
				// Given acquisitions in progress,
				const ot = 2 * time.Second
				m := s.manager(t, redlock.Config{OperationTimeout: ot})
				l := m.NewLock(redistest.Key(t))
				must.Succeed(t, l.TryLock(t.Context()))
				mustRelease(t, l)
				for _, p := range s.proxies {
					p.Hold(dir)
				}
				ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
				defer cancel()
				// when the caller's context ends,
				err := l.TryLock(ctx)
				// then the call returns its error,
				wantIs(t, err, context.DeadlineExceeded)
				if l.Held() {
					t.Error("it is held nevertheless")
				}
				// and no key is left.
				for _, p := range s.proxies {
					p.Release(redistest.Both)
				}
				s.wantFree(t, l.Key())
			})
		})
	}
}

func TestContextThatHasEndedSendsNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		l := w.instance(t, redlock.Config{}).NewLock("k")
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		wantIs(t, l.TryLock(ctx), context.Canceled)
		wantIs(t, l.Lock(ctx), context.Canceled)
		for _, s := range w {
			if n := s.TotalConnectionCount(); n != 1 { // the first started the server
				t.Errorf("there were %d connections", n)
			}
		}
	})
}

// The client repeats commands. The first SET was executed, but its reply was lost.
func TestLostReplyOfSetIsNotContention(t *testing.T) {
	t.Parallel()
	onRealServers(t, func(t *testing.T, s *site) {
		for name, wrap := range map[string]func(redlock.Node) redlock.Node{
			"client":     func(n redlock.Node) redlock.Node { return n },
			"plain node": func(n redlock.Node) redlock.Node { return struct{ redlock.Node }{n} },
		} {
			t.Run(name, func(t *testing.T) {
				nodes := s.clients(t, func(o *redis.Options) { o.MaxRetries = 3 })
				for i := range nodes {
					nodes[i] = wrap(nodes[i])
				}
				const ot = 500 * time.Millisecond
				m := realManager(t, nodes, redlock.Config{Attempts: 1, OperationTimeout: ot})
				key := redistest.Key(t)
				for _, p := range s.proxies {
					p.CutOnReply(key)
				}
				l := m.NewLock(key)
				err := l.TryLock(t.Context())
				switch {
				case err == nil:
					mustRelease(t, l)
				case strings.Contains(err.Error(), "held by somebody else"):
					t.Errorf("error is %q, but the lease was free", err)
				default:
					wantIs(t, err, redlock.ErrNotAcquired)
				}
				if name == "plain node" {
					time.Sleep(3 * ot) // its client may have repeated the SET after the release, which is then looked for again
				}
				s.wantFree(t, key)
			})
		}
	})
}

func TestNextAttemptSucceedsAfterALostReply(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		m := s.manager(t, redlock.Config{RetryDelay: 10 * time.Millisecond}, func(o *redis.Options) { o.MaxRetries = 3 })
		key := redistest.Key(t)
		for _, p := range s.proxies {
			p.CutOnReply(key)
		}
		l := m.NewLock(key)
		must.Succeed(t, l.TryLock(t.Context()))
		mustRelease(t, l)
		s.wantFree(t, key)
	})
}

func TestOwnKeyDoesNotBlockTheNextAttempts(t *testing.T) {
	// Given that only one server is reachable at first, and its reply to the SET is lost,
	s := newSite(t, 3)
	m := s.manager(t, redlock.Config{Attempts: 10, RetryDelay: 200 * time.Millisecond, OperationTimeout: 500 * time.Millisecond})
	key := redistest.Key(t)
	s.proxies[0].CutOnReply(key)
	s.proxies[1].Refuse()
	s.proxies[2].Refuse()
	// when another comes back between the attempts,
	async(t, func() {
		time.Sleep(100 * time.Millisecond)
		s.proxies[2].Accept()
	})
	l := m.NewLock(key)
	// then a later one succeeds with both.
	must.Succeed(t, l.TryLock(t.Context()))
	if a, c := s.at(t, 0, key), s.at(t, 2, key); a == "" || a != c {
		t.Error("the lease does not stand on servers 0 and 2")
	}
}

func TestContendedIsNotUnreachable(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		holder := w.instance(t, redlock.Config{}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		synctest.Wait() // for the third node
		p := w.instance(t, redlock.Config{Attempts: 1})
		l := p.NewLock("k")
		for i, want := range []bool{true, true, false, false} { // with this many nodes cut off
			if i > 0 {
				p.links[i-1].Silence()
			}
			if q := quorumError(t, l.TryLock(t.Context())); q.Contended() != want {
				t.Errorf("with %d nodes silent contended is %v: %v", i, !want, q)
			}
		}
		w[0].Del("k")
		w[1].Del("k")
		if q := quorumError(t, holder.Extend(t.Context(), time.Second)); q.Contended() {
			t.Errorf("a renewal is contended: %v", q)
		}
	})
}

// A node that is starting returns its error first. The waiter must not treat this as too few answers, and poll.
func TestContentionIsReportedWhileANodeIsLoading(t *testing.T) {
	for _, opts := range [][]redlock.LockOption{nil, {redlock.WithMetadata("m")}, {redlock.WithQuorumFencing("f")}} {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			holder := w.instance(t, redlock.Config{Expiry: time.Minute}).NewLock("k", opts...)
			must.Succeed(t, holder.TryLock(t.Context()))
			p := w.instance(t, redlock.Config{})
			p.warm(t)
			w[0].SetError("LOADING Redis is loading the dataset in memory")
			p.links[1].Delay(bubble.Both, time.Millisecond)
			p.links[2].Delay(bubble.Both, 2*time.Millisecond)
			l := p.NewLock("k", opts...)
			if q := quorumError(t, l.TryLock(t.Context())); !q.Contended() {
				t.Errorf("not contended: %v", q)
			}
			got := startWaiter(t, l)
			time.Sleep(time.Second)
			sent := w.commands()
			time.Sleep(20 * time.Second)
			if n := w.commands() - sent; n > w.looksIn(20*time.Second) {
				t.Errorf("%d commands within 20s of waiting", n)
			}
			w[0].SetError("")
			mustRelease(t, holder)
			awaitAcquired(t, got, time.Second)
		})
	}
}

func TestTryLockReturnsWhenItsContextEndsWhileItRollsBack(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		cfg := redlock.Config{OperationTimeout: 10 * time.Second, Expiry: time.Minute}
		must.Succeed(t, w.instance(t, cfg).NewLock("k").TryLock(t.Context()))
		p := w.instance(t, cfg)
		warm := p.NewLock("warm")
		must.Succeed(t, warm.TryLock(t.Context()))
		mustRelease(t, warm)

		p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 10*time.Millisecond) })
		time.AfterFunc(15*time.Millisecond, func() { p.each((*bubble.Link).Silence) }) // after the refusal
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		begin := time.Now()
		err := p.NewLock("k", redlock.WithAttempts(1)).TryLock(ctx)
		if d := time.Since(begin); d > 200*time.Millisecond || !quorumError(t, err).Contended() {
			t.Errorf("TryLock returned after %v, with a context of 100ms: %v", d, err)
		}
		p.each((*bubble.Link).Mend)
	})
}

// A refused SET does not tell whether the key has another type. The release does, if the caller waits for it.
func TestKeyOfAnotherTypeIsReportedAfterAnInterruptedAttempt(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		warm := p.NewLock("warm")
		must.Succeed(t, warm.TryLock(t.Context()))
		mustRelease(t, warm)
		w[0].HSet("k", "f", "v")
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 10*time.Millisecond) })
		l := p.NewLock("k", redlock.WithAttempts(1))
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Millisecond)
		defer cancel()
		_ = l.TryLock(ctx)
		if err := l.TryLock(t.Context()); len(quorumError(t, err).NodeErrors) == 0 {
			t.Errorf("the key has another type, and the error is %v", err)
		}
	})
}
