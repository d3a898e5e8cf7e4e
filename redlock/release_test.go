package redlock_test

import (
	"context"
	"errors"
	"strconv"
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

func TestReleaseWithAnEndedContextReleases(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		l := s.manager(t, redlock.Config{}).NewLock(redistest.Key(t))
		must.Succeed(t, l.TryLock(t.Context()))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		mustReleaseUnder(ctx, t, l)
		s.wantFree(t, l.Key())
		if l.Held() || isLost(l) {
			t.Error("after a clean release the lease is held, or lost")
		}
	})
}

func TestReleaseWithAnEndedContextHasATimeout(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		const ot = 500 * time.Millisecond
		p := w.instanceWithReadTimeout(t, -1, redlock.Config{OperationTimeout: ot, Expiry: time.Minute})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		p.each(func(link *bubble.Link) { link.Hold(bubble.Both) })
		begin := time.Now()
		err := l.Unlock(ctx)
		if took := time.Since(begin); took != ot {
			t.Errorf("Unlock returns after %v, want the OperationTimeout of %v", took, ot)
		}
		wantIs(t, err, redlock.ErrLockLost) // nobody confirmed that it was still there
		if l.Held() {
			t.Error("it is still held")
		}
		p.each(func(link *bubble.Link) { link.Release(bubble.Both) })
		time.Sleep(5 * time.Second) // much less than the Expiry
		w.wantFree(t, "k")
	})
}

func TestReleaseWithOneNodeDown(t *testing.T) {
	for name, fault := range map[string]func(*redistest.Server){"killed": (*redistest.Server).Kill, "stopped": (*redistest.Server).Stop} {
		t.Run(name, func(t *testing.T) {
			// Given a lease, and a server that is down,
			s := newSite(t, 3)
			const ot = time.Second
			l := s.manager(t, redlock.Config{OperationTimeout: ot}).NewLock(redistest.Key(t))
			must.Succeed(t, l.TryLock(t.Context()))
			s.awaitOnAll(t, l.Key()) // TryLock waits only for a majority
			fault(s.servers[1])
			// when it is released,
			err := l.Unlock(t.Context())
			// then the error names that server and is not a loss, and the others are free.
			q := quorumError(t, err)
			if errors.Is(err, redlock.ErrLockLost) || len(q.NodeErrors) != 1 || q.NodeErrors[1] == nil || q.Succeeded != 2 || q.Required != 2 {
				t.Errorf("error is %v", err)
			}
			if s.at(t, 0, l.Key()) != "" || s.at(t, 2, l.Key()) != "" {
				t.Error("it is not released")
			}
			wantIs(t, l.Unlock(t.Context()), redlock.ErrNotHeld)
			if name == "stopped" { // and when it continues, the key is deleted there too
				s.servers[1].Continue()
				s.wantFree(t, l.Key())
			}
		})
	}
}

func TestReleaseOfALeaseThatTheMajorityLost(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		l := s.manager(t, redlock.Config{}).NewLock(redistest.Key(t))
		must.Succeed(t, l.TryLock(t.Context()))
		s.awaitOnAll(t, l.Key())
		for _, srv := range s.servers[:len(s.servers)/2+1] {
			srv.Client().Del(t.Context(), l.Key())
		}
		err := l.Unlock(t.Context())
		wantIs(t, err, redlock.ErrLockLost)
		if q := quorumError(t, err); len(q.NodeErrors) != 0 || q.Succeeded != len(s.servers)/2 || q.Operation != "release" {
			t.Errorf("error is %v", err)
		}
		s.wantFree(t, l.Key()) // the minority as well
		wantIs(t, l.Unlock(t.Context()), redlock.ErrNotHeld)
	})
}

// The reply to the release is lost. A repetition by the client would report that the key is gone.
func TestLostReplyOfTheReleaseIsNoLoss(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		l := s.manager(t, redlock.Config{}, func(o *redis.Options) { o.MaxRetries = 3 }).NewLock(redistest.Key(t))
		for _, part := range []string{"string.sub(held", ":released"} { // the text of the script, and, when it is known, its arguments
			must.Succeed(t, l.TryLock(t.Context()))
			for _, p := range s.proxies {
				p.CutOnReply(part)
			}
			wantIs(t, l.Unlock(t.Context()), redlock.ErrInconclusive)
			s.wantCuts(t)
			s.wantFree(t, l.Key())
		}
	})
}

// The server forgets the lease, somebody else gets it, and the reply to the release is lost.
func TestLostReplyOfTheReleaseHidesNoLoss(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		l := s.manager(t, redlock.Config{}).NewLock(redistest.Key(t))
		must.Succeed(t, l.TryLock(t.Context()))
		s.awaitOnAll(t, l.Key())
		for _, srv := range s.servers {
			must.Succeed(t, dial(t, srv.Addr()).FlushAll(t.Context()).Err())
		}
		successor := s.manager(t, redlock.Config{}).NewLock(l.Key())
		must.Succeed(t, successor.TryLock(t.Context()))
		for _, p := range s.proxies {
			p.CutOnReply("return release(")
		}
		wantIs(t, l.Unlock(t.Context()), redlock.ErrInconclusive)
		s.wantCuts(t)
		mustRelease(t, successor)
	})
}

func TestLateCommandsDoNotTouchTheNextHoldersLease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		// Given leases that ended while their holder was disconnected, and the next holders,
		cfg := redlock.Config{Expiry: 10 * time.Second}
		us, them := w.instance(t, cfg), w.instance(t, cfg)
		plain := us.NewLock("plain")
		renewed := us.NewLock("renewed", redlock.WithAutoRenew(3*time.Second))
		must.Succeed(t, plain.TryLock(t.Context()))
		must.Succeed(t, renewed.TryLock(t.Context()))
		must.Succeed(t, renewed.Extend(t.Context(), cfg.Expiry)) // a late renewal runs only if the servers know its script
		time.Sleep(time.Second)
		us.each(func(l *bubble.Link) { l.Hold(bubble.ToServer) }) // renewals wait on the way
		time.Sleep(10 * time.Second)
		successors := map[string]*redlock.Lock{}
		for _, key := range []string{"plain", "renewed"} {
			successors[key] = them.NewLock(key, redlock.WithExpiry(time.Minute))
			must.Succeed(t, successors[key].TryLock(t.Context()))
		}
		begin := time.Now()
		// when the delayed commands arrive, and the former holder extends and releases,
		us.each(func(l *bubble.Link) { l.Release(bubble.Both) })
		time.Sleep(3 * time.Second)
		for _, l := range []*redlock.Lock{plain, renewed} {
			wantIs(t, l.Extend(t.Context(), 2*time.Second), redlock.ErrLockLost)
			wantIs(t, l.Unlock(t.Context()), redlock.ErrLockLost)
		}
		// then the next holders' keys and TTLs are unchanged on every server,
		for key, successor := range successors {
			for i, s := range w {
				if want := time.Minute - time.Since(begin); s.TTL(key) != want {
					t.Errorf("%q lives for %v on server %d, want %v", key, s.TTL(key), i, want)
				}
			}
			mustRelease(t, successor)
		}
		// and no key of the former holder appears after their release.
		for range 60 {
			time.Sleep(time.Second)
			w.wantFree(t, "plain")
			w.wantFree(t, "renewed")
		}
	})
}

// A lease is restored on a node that had lost it, but the SET arrives only after the end of the lease.
func TestLateHealingLeavesNoOwnerlessKey(t *testing.T) {
	for name, end := range map[string]func(*testing.T, world, *redlock.Lock){
		"released": func(t *testing.T, _ world, l *redlock.Lock) { mustRelease(t, l) },
		"lost": func(t *testing.T, w world, l *redlock.Lock) {
			w[0].Del("k")
			w[1].Del("k")
			wantIs(t, l.Extend(t.Context(), 20*time.Second), redlock.ErrLockLost)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{Expiry: 20 * time.Second})
				l := p.NewLock("k")
				must.Succeed(t, l.TryLock(t.Context()))
				must.Succeed(t, l.Extend(t.Context(), 20*time.Second)) // from now on the script is known
				time.Sleep(time.Second)
				w[2].Del("k")
				var asked, came atomic.Bool
				w[2].Server().SetPreHook(func(_ *server.Peer, cmd string, _ ...string) bool {
					switch cmd {
					case "EVALSHA":
						asked.Store(true)
					case "SET":
						came.Store(true)
					}
					return false
				})
				p.links[2].Delay(bubble.ToServer, 200*time.Millisecond)
				must.Succeed(t, l.Extend(t.Context(), 20*time.Second))
				for !asked.Load() { // the client may need a new connection first
					time.Sleep(time.Millisecond)
				}
				time.Sleep(100 * time.Millisecond) // the renewal found nothing, and a SET is on its way
				p.links[2].Delay(bubble.ToServer, 0)
				end(t, w, l)
				time.Sleep(time.Second)
				if !came.Load() {
					t.Fatal("the SET never came: this test proves nothing")
				}
				w.wantFree(t, "k")
			})
		})
	}
}

// A node reports that it does not have the lease, because it was released.
func TestNothingIsPutBackAfterTheRelease(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: 20 * time.Second})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, l.Extend(t.Context(), 20*time.Second)) // from now on the script is known
		time.Sleep(time.Second)
		w[2].Del("k")
		p.links[2].Delay(bubble.ToClient, 300*time.Millisecond)
		must.Succeed(t, l.Extend(t.Context(), 20*time.Second))
		time.Sleep(100 * time.Millisecond)
		_ = l.Unlock(t.Context())
		for range 20 {
			time.Sleep(100 * time.Millisecond)
			w.wantFree(t, "k")
		}
	})
}

// A SET that arrives late does not leave its key for the whole TTL.
func TestOwnerlessKeyOfALateSetIsFoundAndDeleted(t *testing.T) {
	const ttl, ot = 20 * time.Second, 200 * time.Millisecond
	for _, late := range []time.Duration{ot / 2, ot, 2 * ot, time.Second, ttl / 4, ttl / 2, ttl * 9 / 10} {
		t.Run(late.String(), func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				// Given a failed attempt, whose SET is on its way to a node that is otherwise reachable,
				p := w.instance(t, redlock.Config{Expiry: ttl, OperationTimeout: ot, Attempts: 1})
				p.links[0].Cut()
				p.links[1].Cut()
				warm := p.NewLock("warm")
				_ = warm.TryLock(t.Context())
				p.links[2].Delay(bubble.ToServer, late)
				wantIs(t, p.NewLock("k").TryLock(t.Context()), redlock.ErrNotAcquired)
				p.links[2].Delay(bubble.ToServer, 0)
				// when it arrives
				begin := time.Now()
				for !w[2].Exists("k") && time.Since(begin) < 2*ttl {
					time.Sleep(ot / 4)
				}
				arrived := time.Now()
				for w[2].Exists("k") {
					time.Sleep(ot / 4)
				}
				// then its key is deleted.
				if d := time.Since(arrived); d > ttl*3/4 {
					t.Errorf("the key stood there for %v", d)
				} else {
					t.Logf("the key stood there for %v", d)
				}
			})
		})
	}
}

// A server is frozen for longer than the TTL, with the SETs of failed attempts in its buffers. It executes them when it continues.
func TestSetOfAFrozenNodeIsUndoneWhenItContinues(t *testing.T) {
	const ttl, attempts = 20 * time.Second, 20
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: ttl, OperationTimeout: 200 * time.Millisecond, Attempts: 1})
		must.Succeed(t, p.NewLock("warm").TryLock(t.Context()))
		p.links[0].Hold(bubble.ToServer)
		for i := range attempts {
			wantIs(t, p.NewLock(strconv.Itoa(i)).TryLock(t.Context()), redlock.ErrNotAcquired)
		}
		time.Sleep(ttl * 3 / 2)
		p.links[0].Release(bubble.ToServer)
		time.Sleep(ttl / 4)
		for i := range attempts {
			w.wantFree(t, strconv.Itoa(i))
		}
	})
}

// A majority had the lease, one of its nodes is down, and the SET to the third is still in flight. The release waits for it.
func TestReleaseThatOvertakesTheSetIsNoLoss(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		warm := p.NewLock("warm")
		must.Succeed(t, warm.TryLock(t.Context()))
		synctest.Wait()
		mustRelease(t, warm) // there are connections, and the scripts are known
		p.links[2].Delay(bubble.ToServer, 100*time.Millisecond)
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(10 * time.Millisecond)
		p.links[2].Delay(bubble.ToServer, 0)
		p.links[1].Cut()
		err := l.Unlock(t.Context())
		if q := quorumError(t, err); errors.Is(err, redlock.ErrLockLost) || q.Succeeded != 2 || q.NodeErrors[1] == nil {
			t.Errorf("error is %v", err)
		}
		if w[0].Exists("k") || w[2].Exists("k") {
			t.Error("it is not released")
		}
	})
}

// The same, but the third node has not received the request for the lease: its first command is still in flight.
func TestReleaseBeforeTheSetIsSentIsNoLoss(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		p.links[2].Delay(bubble.Both, 10*time.Millisecond)
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		p.links[1].Cut()
		err := l.Unlock(t.Context())
		if q := quorumError(t, err); errors.Is(err, redlock.ErrLockLost) || q.Succeeded != 2 || q.NodeErrors[1] == nil {
			t.Errorf("error is %v", err)
		}
		synctest.Wait()
		if w[0].Exists("k") || w[2].Exists("k") {
			t.Error("it is not released")
		}
	})
}
