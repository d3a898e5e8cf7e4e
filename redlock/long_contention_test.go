//go:build long

package redlock_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestShortOutageDoesNotLoseTheLease(t *testing.T) {
	t.Parallel()
	for name, sever := range severed {
		for _, outage := range []time.Duration{1500 * time.Millisecond, 8 * time.Second} {
			t.Run(fmt.Sprintf("%s for %v", name, outage), func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, w world) {
					// Given a lease of ten seconds that is renewed every second,
					p := w.instance(t, redlock.Config{Expiry: 10 * time.Second})
					l := p.NewLock("k", redlock.WithAutoRenew(time.Second))
					must.Succeed(t, l.TryLock(t.Context()))
					synctest.Wait() // until it stands on the last server
					value, _ := w[0].Get("k")
					time.Sleep(4600 * time.Millisecond)
					// when the network fails for a while,
					p.each(sever)
					time.Sleep(outage)
					p.each(restore)
					time.Sleep(time.Minute)
					// then it is still held, with the same token, on every server.
					if !l.Held() || isLost(l) {
						t.Fatal("the lease is lost")
					}
					for i, s := range w {
						if v, _ := s.Get("k"); v != value || s.TTL("k") < 8*time.Second {
							t.Errorf("server %d has it for %v", i, s.TTL("k"))
						}
					}
					mustRelease(t, l)
				})
			})
		}
	}
}

// A release is not missed at any moment, while the waiter's commands and subscriptions are in flight.
func TestReleaseAtAnyMomentWakesTheWaiter(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, w world) {
		const way = 10 * time.Millisecond
		for after := time.Duration(0); after < 200*time.Millisecond; after += 3 * time.Millisecond {
			key := fmt.Sprint("k", after)
			holder, instance := w.instance(t, redlock.Config{}).NewLock(key), w.instance(t, redlock.Config{})
			instance.each(func(l *bubble.Link) { l.Delay(bubble.Both, way) })
			must.Succeed(t, holder.TryLock(t.Context()))
			got := startWaiter(t, instance.NewLock(key))
			time.Sleep(after)
			released := time.Now()
			mustRelease(t, holder)
			// The message takes one way, and an attempt two. A failed attempt is undone, and followed by a read and another
			// attempt.
			if d := awaitAcquired(t, got, time.Minute).Sub(released); d > 20*time.Millisecond+12*way {
				t.Errorf("released after %v, acquired %v later", after, d)
			}
		}
	})
}

func TestFiftyContenders(t *testing.T) {
	t.Parallel()
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		const n = contenders
		var holders, acquired atomic.Int32
		var longest, last = time.Duration(0), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ended := make(chan struct{}, n)
		for range n {
			p := w.instance(t, redlock.Config{Expiry: 15 * time.Second})
			l := p.NewLock("k", redlock.WithAutoRenew(5*time.Second))
			async(t, func() {
				defer func() { ended <- struct{}{} }()
				for ctx.Err() == nil {
					if l.Lock(ctx) != nil {
						continue
					}
					// When the lease is free, a waiter soon has it.
					if holders.Add(1) > 1 {
						t.Error("two hold it")
					}
					longest = max(longest, time.Since(last))
					time.Sleep(2*time.Second + rand.N(6*time.Second)) // renewed meanwhile
					acquired.Add(1)
					holders.Add(-1)
					last = time.Now()
					if err := l.Unlock(ctx); err != nil {
						t.Error(err)
					}
					time.Sleep(rand.N(time.Second)) // the others are to have their turn
				}
			})
		}
		for range n {
			<-ended
		}
		t.Logf("%d acquisitions, at most %v from a release to the next, %d commands", acquired.Load(), longest, w.commands())
		if acquired.Load() < 5 || longest > 500*time.Millisecond {
			t.Errorf("%d acquisitions in a minute, %v from a release to the next", acquired.Load(), longest)
		}
		if each := (w.commands() - n*w.looksIn(time.Minute)) / int(acquired.Load()); each > 30*n { // ten on each node for a waiter that is woken once
			t.Errorf("%d commands for each acquisition", each)
		}
		time.Sleep(2 * time.Second) // losers clean up
		w.wantFree(t, "k")
		for i, s := range w {
			if c := s.PubSubChannels("*"); len(c) > 0 {
				t.Errorf("server %d still has subscriptions to %q", i, c)
			}
		}
	})
}

// One primary is silent, and leases on it are to be released. Meanwhile another primary cannot be reached for a while.
func TestSilentPrimaryDelaysNoReleaseOnAnother(t *testing.T) {
	inVirtualTimeOn(t, 2, func(t *testing.T, w world) {
		c, links := w.cluster(t)
		p := &instance{Manager: manager(t, []redlock.Node{c}, redlock.Config{Attempts: 1}), links: links}
		on := w.locksByPrimary(t, p, 400)
		l := on[1][0]
		must.Succeed(t, l.TryLock(t.Context()))
		links[0].Silence()
		for _, other := range on[0] {
			async(t, func() { _ = other.TryLock(t.Context()) })
		}
		time.Sleep(5 * time.Second)
		links[1].Silence()
		wantIs(t, l.Unlock(t.Context()), redlock.ErrLockLost)
		time.Sleep(12 * time.Second)
		links[1].Mend()
		time.Sleep(5 * time.Second)
		if w[1].Exists(l.Key()) {
			t.Errorf("5s after its primary is back, the key stands there for another %v", w[1].TTL(l.Key()))
		}
		links[0].Mend()
		time.Sleep(time.Minute)
	})
}

// The same after a release for which all of them have waited. Nobody holds the lease, so they must not wait for its TTL.
func TestWaitersThatCollideTryAgainSoon(t *testing.T) {
	t.Parallel()
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		holder := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithAutoRenew(10*time.Second))
		contenders := w.splitContenders(t)
		for range 20 {
			must.Succeed(t, holder.Lock(t.Context()))
			ctx, cancel := context.WithCancel(t.Context())
			acquired := make(chan *redlock.Lock, len(w))
			for _, l := range contenders {
				async(t, func() {
					if l.Lock(ctx) == nil {
						acquired <- l
					}
				})
			}
			time.Sleep(time.Second)
			begin := time.Now()
			mustRelease(t, holder)
			next := <-acquired
			if d := time.Since(begin); d > time.Second {
				t.Errorf("the lease was free for %v", d)
			}
			cancel()
			mustRelease(t, next)
			time.Sleep(time.Second)
		}
	})
}
