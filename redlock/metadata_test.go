package redlock_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// wantHolder fails the test unless a majority has the metadata, and returns the holder.
func wantHolder(t testing.TB, m *redlock.Manager, key, metadata string) redlock.Holder {
	t.Helper()
	h, held, err := m.Holder(t.Context(), key)
	if err != nil || !held || h.Metadata != metadata {
		t.Errorf("Holder says %+v, %v, %v; want the metadata %q", h, held, err, metadata)
	}
	return h
}

func TestSetMetadataKeepsTheRestOfTheLease(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		m := s.manager(t, redlock.Config{Expiry: 20 * time.Second})
		for name, options := range map[string][]redlock.LockOption{
			"bare":          nil,
			"with metadata": {redlock.WithMetadata("first")},
			"fenced":        {redlock.WithQuorumFencing(redistest.Key(t))},
		} {
			l := m.NewLock(redistest.Key(t), options...)
			must.Succeed(t, l.TryLock(t.Context()))
			before := s.awaitOnAll(t, l.Key())
			for _, metadata := range []string{"a:b", "", strings.Repeat("x", redlock.MaxMetadata)} {
				must.Succeed(t, l.SetMetadata(t.Context(), metadata))
				h := wantHolder(t, m, l.Key(), metadata)
				if h.FencingToken != l.FencingToken() || h.TTL > 20*time.Second || h.TTL < 5*time.Second {
					t.Errorf("%s: %v of the TTL are left, and the fencing token is %d, want %d", name, h.TTL, h.FencingToken, l.FencingToken())
				}
			}
			must.Succeed(t, l.Extend(t.Context(), 20*time.Second))
			for i := range s.servers {
				wait.For(t, "all have it", func() bool { return len(s.at(t, i, l.Key())) > redlock.MaxMetadata })
				if s.at(t, i, l.Key())[:40] != before[:40] {
					t.Errorf("%s: server %d has another token", name, i)
				}
			}
			mustRelease(t, l)
			s.wantFree(t, l.Key())
		}
	})
}

func TestNextLeaseBeginsWithTheFirstMetadata(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithMetadata("first"))
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, l.SetMetadata(t.Context(), "second"))
		mustRelease(t, l)
		must.Succeed(t, l.TryLock(t.Context()))
		wantHolder(t, p.Manager, "k", "first")
	})
}

func TestSetMetadataWithoutALease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: time.Second})
		l := p.NewLock("k")
		wantIs(t, l.SetMetadata(t.Context(), "m"), redlock.ErrNotHeld)
		must.Succeed(t, l.TryLock(t.Context()))
		if err := l.SetMetadata(t.Context(), strings.Repeat("x", redlock.MaxMetadata+1)); err == nil || !strings.Contains(err.Error(), "65537 bytes") {
			t.Errorf("error is %v, want one that names the size", err)
		}
		time.Sleep(2 * time.Second)
		wantIs(t, l.SetMetadata(t.Context(), "m"), redlock.ErrLockLost)
		w.wantFree(t, "k")
		must.Succeed(t, p.Close())
		wantIs(t, l.SetMetadata(t.Context(), "m"), redlock.ErrClosed)
	})
}

func TestSetMetadataDoesNotTouchAnotherHoldersLease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		a, b := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{})
		first, second := a.NewLock("k", redlock.WithMetadata("a")), b.NewLock("k", redlock.WithMetadata("b"))
		must.Succeed(t, first.TryLock(t.Context()))
		synctest.Wait()
		for _, s := range w {
			s.Del("k")
		}
		must.Succeed(t, second.TryLock(t.Context()))
		err := first.SetMetadata(t.Context(), "a2")
		wantIs(t, err, redlock.ErrLockLost)
		if !quorumError(t, err).Gone() || !isLost(first) || first.Held() {
			t.Errorf("the loss is not reported: %v", err)
		}
		wantHolder(t, b.Manager, "k", "b")
		mustRelease(t, second)
	})
}

func TestSetMetadataWithoutAMajorityIsInconclusive(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: time.Minute})
		l := p.NewLock("k", redlock.WithMetadata("first"))
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		for _, link := range p.links[:len(p.links)/2+1] {
			link.Silence()
		}
		wantIs(t, l.SetMetadata(t.Context(), "second"), redlock.ErrInconclusive)
		for _, link := range p.links {
			link.Mend()
		}
		if !l.Held() {
			t.Error("the lease is lost")
		}
		must.Succeed(t, l.SetMetadata(t.Context(), "third"))
		wantHolder(t, p.Manager, "k", "third")
	})
}

// heldCommand is a command that the server has not executed yet.
type heldCommand struct {
	mu   sync.Mutex
	args []string
}

// holdCommand intercepts the first script call that matches. The client gets no useful answer.
func holdCommand(s *miniredis.Miniredis, matches func(args []string) bool) *heldCommand {
	c := new(heldCommand)
	s.Server().SetPreHook(func(peer *server.Peer, cmd string, args ...string) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.args != nil || !strings.HasPrefix(cmd, "EVAL") || !matches(args) {
			return false
		}
		c.args = append([]string{cmd}, args...)
		peer.WriteError("ERR the reply is lost")
		return true
	})
	return c
}

// arrive executes the command now.
func (c *heldCommand) arrive(t *testing.T, p *instance, node int) any {
	t.Helper()
	c.mu.Lock()
	args := make([]any, len(c.args))
	for i, a := range c.args {
		args[i] = a
	}
	c.mu.Unlock()
	if len(args) == 0 {
		t.Fatal("no command was captured")
	}
	v, err := p.links[node].Client(t).Do(t.Context(), args...).Result()
	must.Succeed(t, err)
	return v
}

func setsMetadata(text string) func([]string) bool {
	return func(args []string) bool { return len(args) == 8 && args[6] == text }
}

func TestLateSetMetadataDoesNotReplaceNewerMetadata(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithMetadata("first"))
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, l.SetMetadata(t.Context(), "warm")) // the server learns the script
		late := holdCommand(w[0], setsMetadata("second"))
		wantIs(t, l.SetMetadata(t.Context(), "second"), redlock.ErrInconclusive)
		must.Succeed(t, l.SetMetadata(t.Context(), "third"))
		late.arrive(t, p, 0)
		wantHolder(t, p.Manager, "k", "third")
	})
}

// A node has granted the lease, and receives the fencing token only after the metadata has been replaced.
func TestLateAgreementKeepsNewMetadata(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		p.warm(t)
		w.raiseCounter(t, "f")
		late := holdCommand(w[2], func(args []string) bool { return isAgree("EVAL", args) })
		l := p.NewLock("k", redlock.WithQuorumFencing("f"), redlock.WithMetadata("first"))
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		must.Succeed(t, l.SetMetadata(t.Context(), "second"))
		synctest.Wait()
		if v := late.arrive(t, p, 2); v != int64(1) {
			t.Errorf("the node answers %v", v)
		}
		if v, _ := w[2].Get("f"); v != "2" {
			t.Errorf("its counter is %q", v)
		}
		if v, _ := w[2].Get("k"); !strings.HasSuffix(v, ":2.1:second") {
			t.Errorf("it has the lease as %q", v)
		}
	})
}

func TestHealingRestoresTheNewestMetadata(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithQuorumFencing("f"), redlock.WithMetadata("first"))
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		must.Succeed(t, l.SetMetadata(t.Context(), "second"))
		synctest.Wait()
		value, _ := w[0].Get("k")
		w[0].FlushAll()
		must.Succeed(t, l.Extend(t.Context(), time.Minute))
		synctest.Wait()
		if v, _ := w[0].Get("k"); v != value || !strings.HasSuffix(v, "second") {
			t.Errorf("the node got %q back, want %q", v, value)
		}
		if v, _ := w[0].Get("f"); v != "1" {
			t.Errorf("its counter is %q", v)
		}
	})
}

// One of the two nodes that answer has missed the change.
func TestHolderShowsTheNewestMetadata(t *testing.T) {
	for missed := range 2 {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			a, b := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{})
			l := a.NewLock("k", redlock.WithMetadata("first"))
			must.Succeed(t, l.TryLock(t.Context()))
			synctest.Wait()
			a.links[missed].Cut()
			must.Succeed(t, l.SetMetadata(t.Context(), "second"))
			synctest.Wait()
			b.links[2].Cut()
			wantHolder(t, b.Manager, "k", "second")
			b.links[missed].Delay(bubble.ToClient, time.Millisecond) // the old metadata is in the last answer
			wantHolder(t, b.Manager, "k", "second")
			a.links[missed].Mend()
		})
	}
}

func TestWatchIsWokenByNewMetadata(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		a, b := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{})
		l := a.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		all, releases := b.Watch("k"), b.Watch("k")
		defer all.Close()
		defer releases.Close()
		all.Metadata = true
		synctest.Wait()
		begin := time.Now()
		async(t, func() {
			time.Sleep(time.Second)
			must.Succeed(t, l.SetMetadata(context.Background(), "m"))
			time.Sleep(time.Second)
			mustReleaseUnder(context.Background(), t, l)
		})
		for _, w := range []*redlock.Watch{all, releases} { // if it is confirmed only after Watch, a subscription wakes Wait
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			_ = w.Wait(ctx, time.Minute)
			cancel()
		}
		for _, c := range []struct {
			watch *redlock.Watch
			after time.Duration
		}{{all, time.Second}, {all, 2 * time.Second}, {releases, 2 * time.Second}} {
			must.Succeed(t, c.watch.Wait(t.Context(), time.Minute))
			if d := time.Since(begin); d < c.after || d > c.after+20*time.Millisecond {
				t.Errorf("woken after %v, want %v", d, c.after)
			}
		}
	})
}

// The waiter is notified by one node of three only, and has to poll. The holder replaces its metadata more often than that.
func TestNewMetadataDoesNotKeepAWaiterFromPolling(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		l := w.instance(t, redlock.Config{}).NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		heard := 0
		waiter := w.instance(t, redlock.Config{}, func(c *redis.Client) redlock.Node {
			if heard++; heard == 1 {
				return c
			}
			return struct{ redlock.Node }{c}
		}).NewLock("k")
		async(t, func() { must.Succeed(t, waiter.Lock(context.Background())) })
		for range 50 {
			time.Sleep(50 * time.Millisecond)
			must.Succeed(t, l.SetMetadata(t.Context(), "m"))
		}
		synctest.Wait()
		for _, s := range w {
			s.Del("k") // nobody is notified
		}
		for range 10 {
			time.Sleep(50 * time.Millisecond)
			for _, s := range w {
				s.Publish("k:released", "metadata")
			}
		}
		if !waiter.Held() {
			t.Error("the waiter has not looked for half a second")
		}
	})
}
