package redlock_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// uptimes are the answers of servers to the RestartGuard, and the number of its questions.
type uptimes struct {
	mu    sync.Mutex
	says  []string
	asked int
}

// answerUptimes answers the script of the RestartGuard, which miniredis cannot run: it is the only script with a key and no
// argument.
func (w world) answerUptimes() *uptimes {
	u := &uptimes{says: make([]string, len(w))}
	for i, s := range w {
		u.says[i] = "100000 aaaa"
		s.Server().SetPreHook(func(c *server.Peer, cmd string, args ...string) bool {
			if !strings.HasPrefix(cmd, "EVAL") || len(args) != 3 || strings.HasPrefix(args[0], "return 1") {
				return false
			}
			u.mu.Lock()
			defer u.mu.Unlock()
			u.asked++
			seconds, run, _ := strings.Cut(u.says[i], " ")
			c.WriteBulk("run_id:" + run + "\r\nuptime_in_seconds:" + seconds)
			return true
		})
	}
	return u
}

func (u *uptimes) setReply(i int, says string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.says[i] = says
}

func (u *uptimes) count() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.asked
}

// A node with enough uptime at the acquisition is not checked again.
func TestRenewalsDoNotAskTheGuard(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		u := w.answerUptimes()
		l := w.instance(t, redlock.Config{RestartGuard: true}).NewLock("k", redlock.WithAutoRenew(time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		if n := u.count(); n != len(w) {
			t.Errorf("%d questions on %d nodes", n, len(w))
		}
		time.Sleep(time.Minute)
		must.Succeed(t, l.Extend(t.Context(), time.Minute))
		if n := u.count(); n != len(w) {
			t.Errorf("%d questions on %d nodes, after renewals", n, len(w))
		}
		mustRelease(t, l)
	})
}

// One renewal is enough, whether the node that lost the lease answers before a majority has confirmed, or after.
func TestNodeThatHasLostTheLeaseGetsItBackAtOnce(t *testing.T) {
	for name, slow := range map[string][]int{"first": {0, 2}, "last": {1}} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{})
				p.warmUp(t)
				l := p.NewLock("k")
				must.Succeed(t, l.TryLock(t.Context()))
				synctest.Wait()
				w[1].Del("k")
				for _, i := range slow {
					p.links[i].Delay(bubble.ToServer, 10*time.Millisecond)
				}
				must.Succeed(t, l.Extend(t.Context(), time.Minute))
				time.Sleep(100 * time.Millisecond)
				if ttl := w[1].TTL("k"); ttl < 59*time.Second {
					t.Errorf("it has it for %v", ttl)
				}
				mustRelease(t, l)
			})
		})
	}
}

// A node restarts without data, and the lease is restored there. Its answers to renewals do not count until it has been up for
// long enough, just as its grants would not.
func TestRenewalOfANodeThatWasGivenTheLeaseIsGuarded(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		const ttl = 10 * time.Second
		u := w.answerUptimes()
		p := w.instance(t, redlock.Config{RestartGuard: true, Expiry: ttl})
		p.warmUp(t)
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		w[1].FlushAll()
		u.setReply(1, "0 bbbb")
		must.Succeed(t, l.Extend(t.Context(), ttl))
		synctest.Wait()
		if !w[1].Exists("k") {
			t.Fatal("it is not given the lease")
		}
		must.Succeed(t, l.Extend(t.Context(), ttl)) // with the two others
		p.links[0].Cut()
		err := l.Extend(t.Context(), ttl)
		wantIs(t, err, redlock.ErrLockLost)
		if why := quorumError(t, err).NodeErrors[1]; why == nil || !strings.Contains(why.Error(), "up for") {
			t.Errorf("error is %v", err)
		}
		p.links[0].Mend()
		time.Sleep(ttl + 2*time.Second)

		must.Succeed(t, l.TryLock(t.Context())) // node 1 has been up for long enough by now, and says so
		synctest.Wait()
		w[1].FlushAll()
		u.setReply(1, "100 bbbb")
		must.Succeed(t, l.Extend(t.Context(), ttl))
		synctest.Wait()
		p.links[0].Cut()
		must.Succeed(t, l.Extend(t.Context(), ttl))
		p.links[0].Mend()
		_ = l.Unlock(t.Context())
		time.Sleep(ttl)
		w.wantFree(t, "k")
	})
}

func TestGuardDistinguishesThePrimariesOfACluster(t *testing.T) {
	inVirtualTimeOn(t, 2, func(t *testing.T, w world) {
		u := w.answerUptimes()
		u.setReply(0, "100000 aaaa")
		u.setReply(1, "100000 bbbb")
		c, _ := w.cluster(t)
		m := manager(t, []redlock.Node{c}, redlock.Config{RestartGuard: true})
		for _, key := range []string{"a", "b", "c", "d"} { // on both of them
			l := m.NewLock(key)
			must.Succeed(t, l.TryLock(t.Context()))
			mustRelease(t, l)
		}
	})
}

// A waiter is refused by the key of an attempt that the guard ends.
func TestAttemptThatTheGuardEndsDelaysNoWaiter(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		u := w.answerUptimes()
		u.setReply(0, "1 aaaa")
		cfg := redlock.Config{RestartGuard: true, Expiry: time.Minute}
		a, b := w.instance(t, cfg), w.instance(t, cfg)
		a.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 100*time.Millisecond) })
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		async(t, func() { wantIs(t, a.NewLock("k").Lock(ctx), context.DeadlineExceeded) })
		time.Sleep(5 * time.Second)
		got := startWaiter(t, b.NewLock("k"))
		time.Sleep(36 * time.Second) // a has left
		w.wantFree(t, "k")
		u.setReply(0, "1000 aaaa")
		ready := time.Now()
		if d := awaitAcquired(t, got, 2*time.Minute).Sub(ready); d > 5*time.Second {
			t.Errorf("the free lease was acquired after %v", d)
		}
	})
}
