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
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// startWaiter runs Lock in the background. The channel receives the time of its success.
func startWaiter(t *testing.T, l *redlock.Lock) <-chan time.Time {
	t.Helper()
	got := make(chan time.Time, 1)
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	async(t, func() {
		if err := l.Lock(ctx); err == nil {
			got <- time.Now()
		} else if ctx.Err() == nil {
			t.Error(err)
		}
	})
	t.Cleanup(cancel) // runs before the wait for the goroutine
	return got
}

// awaitAcquired waits for the result of startWaiter.
func awaitAcquired(t *testing.T, got <-chan time.Time, within time.Duration) time.Time {
	t.Helper()
	select {
	case at := <-got:
		return at
	case <-time.After(within):
		t.Fatalf("not acquired within %v", within)
		return time.Time{}
	}
}

func TestWaiterIsWokenByTheRelease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		holder, waiter := w.instance(t, redlock.Config{}).NewLock("k"), w.instance(t, redlock.Config{}).NewLock("k")
		for range 5 {
			must.Succeed(t, holder.TryLock(t.Context()))
			got := startWaiter(t, waiter)
			time.Sleep(7 * time.Second)
			released := time.Now()
			mustRelease(t, holder)
			if d := awaitAcquired(t, got, time.Minute).Sub(released); d > 20*time.Millisecond {
				t.Errorf("acquired %v after the release", d)
			}
			mustRelease(t, waiter)
		}
	})
}

func TestWaiterIsWokenByAReleaseOnRealServers(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		key := redistest.Key(t)
		holder, waiter := s.manager(t, redlock.Config{Expiry: time.Hour}).NewLock(key), s.manager(t, redlock.Config{Expiry: time.Hour}).NewLock(key)
		for range 5 {
			must.Succeed(t, holder.TryLock(t.Context()))
			got := startWaiter(t, waiter)
			time.Sleep(50 * time.Millisecond)
			mustRelease(t, holder)
			awaitAcquired(t, got, wait.Timeout)
			mustRelease(t, waiter)
		}
	})
}

func TestWaiterOnlyLooksAtTheKeyWhileItWaits(t *testing.T) {
	for _, hasLockDelay := range []bool{false, true} {
		inVirtualTime(t, func(t *testing.T, w world) {
			first, second := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{})
			holder, waiter, allowed := first.NewLock("k"), second.NewLock("k"), w.looksIn(25*time.Second)
			if hasLockDelay {
				holder, _ = delayed(first.Manager)
				waiter, _ = delayed(second.Manager)
				allowed = 0
			}
			must.Succeed(t, holder.TryLock(t.Context()))
			got := startWaiter(t, waiter)
			time.Sleep(time.Second)
			synctest.Wait()
			sent := w.commands()
			time.Sleep(25 * time.Second)
			if n := w.commands() - sent; n > allowed {
				t.Errorf("%d commands within 25s of waiting, want %d at most", n, allowed)
			}
			mustRelease(t, holder)
			awaitAcquired(t, got, time.Second)
		})
	}
}

// Such a holder is redsync: it sets the key for 8s, and deletes it without a notice.
func TestWaiterSoonFollowsAHolderOfAnotherLibrary(t *testing.T) {
	for _, opts := range [][]redlock.LockOption{nil, {redlock.WithQuorumFencing("fence")}} {
		for _, holds := range []time.Duration{100 * time.Millisecond, 5 * time.Second} {
			inVirtualTime(t, func(t *testing.T, w world) {
				for _, s := range w {
					must.Succeed(t, s.Set("k", "bm90IG9uZSBvZiBvdXJz=="))
					s.SetTTL("k", 8*time.Second)
				}
				got := startWaiter(t, w.instance(t, redlock.Config{}).NewLock("k", opts...))
				time.Sleep(holds)
				for _, s := range w {
					s.Del("k")
				}
				awaitAcquired(t, got, 1250*time.Millisecond)
			})
		}
	}
}

// Each waiter that tries acquires the key on the node where the holder has lost it, and releases it. That must wake nobody.
func TestWaitersDoNotWakeEachOther(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		holder := w.instance(t, redlock.Config{}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		synctest.Wait()
		w[2].Del("k")
		var waiting []<-chan time.Time
		for range 3 {
			waiting = append(waiting, startWaiter(t, w.instance(t, redlock.Config{}).NewLock("k")))
		}
		time.Sleep(time.Second)
		synctest.Wait()
		sent := w.commands()
		time.Sleep(20 * time.Second)
		if n := w.commands() - sent; n > len(waiting)*w.looksIn(20*time.Second) {
			t.Errorf("%d commands within 20s of waiting", n)
		}
		released := time.Now()
		mustRelease(t, holder)
		select { // any of them
		case <-waiting[0]:
		case <-waiting[1]:
		case <-waiting[2]:
		}
		if d := time.Since(released); d > 20*time.Millisecond {
			t.Errorf("acquired %v after the release", d)
		}
	})
}

func (w world) commands() (n int) {
	for _, s := range w {
		n += s.CommandCount()
	}
	return n
}

// looksIn returns how many commands a waiter may send in d, to see whether the key is gone.
func (w world) looksIn(d time.Duration) int { return len(w) * int(d/(800*time.Millisecond)) }

func TestWaiterAcquiresWhenTheTTLOfADeadHolderEnds(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		cfg := redlock.Config{Expiry: 10 * time.Second}
		holder, waiter := w.instance(t, cfg), w.instance(t, cfg).NewLock("k")
		begin := time.Now()
		must.Succeed(t, holder.NewLock("k").TryLock(t.Context()))
		holder.each((*bubble.Link).Cut)
		if d := awaitAcquired(t, startWaiter(t, waiter), time.Minute).Sub(begin); d < 10*time.Second || d > 10*time.Second+20*time.Millisecond {
			t.Errorf("acquired after %v", d)
		}
	})
}

// releaser is a node that calls a function just before it subscribes.
type releaser struct {
	*redis.Client
	before func()
}

func (r releaser) Subscribe(ctx context.Context, channels ...string) *redis.PubSub {
	r.before()
	return r.Client.Subscribe(ctx, channels...)
}

func TestReleaseBetweenTheFailedTryAndTheSubscriptionIsNotMissed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		holder := w.instance(t, redlock.Config{}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		var done atomic.Int32
		waiter := w.instance(t, redlock.Config{}, func(c *redis.Client) redlock.Node {
			return &releaser{c, func() {
				if done.Add(1) == 1 {
					_ = holder.Unlock(context.Background())
				}
			}}
		}).NewLock("k")
		begin := time.Now()
		got := startWaiter(t, waiter)
		if d := awaitAcquired(t, got, time.Minute).Sub(begin); d > 20*time.Millisecond || done.Load() == 0 {
			t.Errorf("acquired after %v, %d subscriptions", d, done.Load())
		}
	})
}

func TestCancelledWaiterLeavesNoSubscription(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		key := redistest.Key(t)
		holder, m := s.manager(t, redlock.Config{}).NewLock(key), s.manager(t, redlock.Config{})
		must.Succeed(t, holder.TryLock(t.Context()))
		ctx, cancel := context.WithCancel(t.Context())
		failed := make(chan error, 5)
		for range cap(failed) {
			async(t, func() { failed <- m.NewLock(key).Lock(ctx) })
		}
		subscribers := func(i int) int64 {
			c := key + ":released"
			return s.servers[i].Client().PubSubNumSub(context.Background(), c).Val()[c]
		}
		for i := range s.servers { // one for all that wait
			wait.For(t, "there is a subscription", func() bool { return subscribers(i) == 1 })
		}
		cancel()
		for range cap(failed) {
			wantIs(t, <-failed, context.Canceled)
		}
		for i := range s.servers {
			wait.For(t, "the subscription is gone", func() bool { return subscribers(i) == 0 })
		}
		// and the holder keeps its lease.
		mustRelease(t, holder)
	})
}

func TestWaiterSurvivesTheLossOfItsSubscription(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		key := redistest.Key(t)
		holder, waiter := s.manager(t, redlock.Config{Expiry: time.Hour}).NewLock(key), s.manager(t, redlock.Config{Expiry: time.Hour}).NewLock(key)
		must.Succeed(t, holder.TryLock(t.Context()))
		got := startWaiter(t, waiter)
		for _, srv := range s.servers {
			wait.For(t, "there is a subscription", func() bool { return len(srv.Client().PubSubChannels(t.Context(), "*").Val()) > 0 })
		}
		for _, srv := range s.servers {
			must.Succeed(t, srv.Client().Do(t.Context(), "CLIENT", "KILL", "TYPE", "pubsub").Err())
		}
		mustRelease(t, holder)
		awaitAcquired(t, got, wait.Timeout)
	})
}

func TestLockOnUnreachableNodesEndsWithItsContext(t *testing.T) {
	for name, sever := range severed {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{})
				p.each(sever)
				ctx, cancel := context.WithTimeout(t.Context(), 3700*time.Millisecond)
				defer cancel()
				begin := time.Now()
				wantIs(t, p.NewLock("k").Lock(ctx), context.DeadlineExceeded)
				if d := time.Since(begin); d > 3700*time.Millisecond {
					t.Errorf("it took %v", d)
				}
				p.each(restore)
				time.Sleep(2 * time.Second)
				w.wantFree(t, "k")
			})
		})
	}
}

// A Node may implement only SetNX and Eval. Its waiters cannot subscribe.
func TestWaiterOverABasicNodePollsEveryRetryDelay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		must.Succeed(t, w.instance(t, redlock.Config{}).NewLock("k").TryLock(t.Context()))
		basic := func(c *redis.Client) redlock.Node { return struct{ redlock.Node }{c} }
		waiter := w.instance(t, redlock.Config{RetryDelay: time.Second}, basic).NewLock("k")
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		before := w[0].CommandCount()
		wantIs(t, waiter.Lock(ctx), context.DeadlineExceeded)
		if n := w[0].CommandCount() - before; n > 200 { // some six per attempt
			t.Errorf("a waiter has sent %d commands in 20s", n)
		}
	})
}

// refuse makes the servers answer a command with NOPERM.
func (w world) refuse(command string) {
	for _, s := range w {
		s.Server().SetPreHook(func(c *server.Peer, cmd string, _ ...string) bool {
			if !strings.EqualFold(cmd, command) {
				return false
			}
			c.WriteError("NOPERM this user has no permissions to run the '" + command + "' command")
			return true
		})
	}
}

func TestWaiterThatMayNotReadTheTTLTriesEveryRetryDelay(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		w.refuse("pttl")
		holder, waiter := w.instance(t, redlock.Config{}).NewLock("k"), w.instance(t, redlock.Config{}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		got := startWaiter(t, waiter)
		time.Sleep(time.Second)
		sent := w.commands()
		time.Sleep(10 * time.Second)
		if n := w.commands() - sent; n > 200 { // 50 attempts
			t.Errorf("%d commands within 10s of waiting", n)
		}
		mustRelease(t, holder)
		awaitAcquired(t, got, time.Second)
	})
}

func TestWaiterThatMayNotSubscribePollsFromTheStart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		w.refuse("subscribe")
		cfg := redlock.Config{OperationTimeout: 5 * time.Second}
		holder, waiter := w.instance(t, cfg).NewLock("k"), w.instance(t, cfg).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		got := startWaiter(t, waiter)
		time.Sleep(100 * time.Millisecond)
		released := time.Now()
		mustRelease(t, holder)
		if d := awaitAcquired(t, got, time.Minute).Sub(released); d > 500*time.Millisecond {
			t.Errorf("acquired %v after the release, with a RetryDelay of 200ms", d)
		}
	})
}
