package election

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestGracefulReleaseHandsOverAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a").run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Minute)
		if !a.IsLeader() || b.IsLeader() || a.Epoch() != 1 {
			t.Fatalf("a does not lead: %v", h)
		}
		if id, epoch := b.Leader(); id != "a" || epoch != 1 {
			t.Fatalf("b believes %q leads under %d", id, epoch)
		}

		stopped := time.Since(h.start)
		a.end()
		synctest.Wait()
		if !b.IsLeader() || a.IsLeader() || b.Epoch() != 2 {
			t.Fatalf("b did not take over: %v", h)
		}
		if started := h.of("b", "started"); started[0].at-stopped > 5*time.Millisecond || started[0].epoch != 2 {
			t.Errorf("b started at %v, a was stopped at %v", started, stopped)
		}
		if l, ok := readRecord(t, b.m); !ok || l.Identity != "b" || l.Transitions != 1 || l.Epoch != 2 {
			t.Errorf("the record says %+v", l)
		}
		b.end()
		if server.Exists(leaseKey) {
			t.Error("a key is left")
		}
	})
}

func TestFollowerLeadsWhenTheTTLOfACrashedLeaderEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a").run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(10 * time.Second)

		a.link.Silence()
		ttl := server.TTL(leaseKey)
		time.Sleep(ttl - time.Millisecond)
		if b.IsLeader() || a.IsLeader() {
			t.Fatalf("before the TTL is over a leads: %v, b leads: %v", a.IsLeader(), b.IsLeader())
		}
		time.Sleep(21 * time.Millisecond)
		if !b.IsLeader() {
			t.Fatalf("b does not lead 20ms after the end of the TTL: %v", h)
		}
		if c := h.of("a", "stopped"); len(c) != 1 || c[0].at >= h.of("b", "started")[0].at {
			t.Errorf("a learned of the loss only after b led: %v", h)
		}
	})
}

// Every lease is lost while the log is blocked. The scheduler may stop a callback before its first line, so one term proves nothing.
func TestOnStartedLeadingIsCalledBeforeOnStoppedLeading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const terms = 20
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a", func(c *Config) {
			c.Logger = funcr.New(func(_, line string) {
				if strings.Contains(line, "Started leading") {
					server.Del(leaseKey)
					time.Sleep(5 * time.Second)
				}
			}, funcr.Options{})
		}).run()
		for len(h.of("a", "stopped")) < terms {
			time.Sleep(time.Second)
		}
		a.end()
		started, stopped, reversed := 0, 0, 0
		for _, e := range h.of("a", "") {
			switch e.what {
			case "started":
				started++
			case "stopped":
				if stopped++; started < stopped {
					reversed++
				}
			}
		}
		if started != stopped || reversed > terms/2 {
			t.Errorf("%d terms started and %d stopped, %d of them in the wrong order: %v", started, stopped, reversed, h)
		}
	})
}

func TestCandidateWaitsForWorkThatIgnoresItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		release := make(chan struct{})
		a := newCandidate(t, h, server, "a", func(c *Config) {
			c.Callbacks.OnStartedLeading = func(context.Context) { <-release }
		}).run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Second)
		a.link.Cut()
		time.Sleep(16 * time.Second)
		if len(h.of("a", "stopped")) != 1 || !b.IsLeader() {
			t.Fatalf("b cannot lead: %v", h)
		}
		a.link.Mend()
		b.end()
		time.Sleep(time.Minute)
		if server.Exists(leaseKey) || len(h.of("a", "started")) != 1 {
			t.Fatalf("a took part although its work was not over: %v", h)
		}
		if err := a.Check(nil); err == nil {
			t.Error("work that has gone on for a minute too long is healthy")
		}
		if id, _ := a.Leader(); id != "" {
			t.Errorf("a believes that %q leads", id)
		}
		close(release)
		time.Sleep(50 * time.Millisecond)
		if !a.IsLeader() || a.Epoch() != 3 || a.Check(nil) != nil {
			t.Fatalf("a does not lead again, or is unhealthy: %v", h)
		}
	})
}

func TestStopKeepsTheLeaseUntilTheWorkHasReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		why := errors.New("the node is drained")
		a := newCandidate(t, h, server, "a", func(c *Config) {
			c.Callbacks.OnStartedLeading = func(ctx context.Context) {
				<-ctx.Done()
				if cause := context.Cause(ctx); !errors.Is(cause, ErrStopping) || !errors.Is(cause, why) {
					t.Errorf("the cause for the work is %v", cause)
				}
				time.Sleep(time.Minute) // This is four times the TTL.
			}
		}).run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Second)
		a.stop(why)
		time.Sleep(59 * time.Second)
		if !a.IsLeader() || b.IsLeader() || a.Epoch() != 1 {
			t.Fatalf("the lease was not kept: %v", h)
		}
		time.Sleep(time.Second + 5*time.Millisecond)
		if !b.IsLeader() || b.Epoch() != 2 {
			t.Fatalf("b does not lead: %v", h)
		}
		var order []string
		for _, what := range []string{"returned", "stopped"} {
			if h.of("a", what)[0].at > h.of("b", "started")[0].at {
				t.Errorf("a had not %s when b started: %v", what, h)
			}
			order = append(order, what)
		}
		if !slices.IsSortedFunc(order, func(x, y string) int { return int(h.of("a", x)[0].at - h.of("a", y)[0].at) }) {
			t.Errorf("the order is wrong: %v", h)
		}
	})
}

// The server hangs after the work has returned.
func TestReleaseIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a").run()
		time.Sleep(5 * time.Second)
		a.link.Silence()
		begin := time.Now()
		a.end()
		if d := time.Since(begin); d > 2500*time.Millisecond || a.err != nil {
			t.Fatalf("Run took %v to return %v", d, a.err)
		}
		if len(h.of("a", "stopped")) != 1 {
			t.Errorf("%v", h)
		}
	})
}

func TestWithoutReleaseOnCancelTheLeaseExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a", func(c *Config) { c.ReleaseOnCancel = false }).run()
		time.Sleep(5 * time.Second)
		a.end()
		if !server.Exists(leaseKey) || a.IsLeader() || len(h.of("a", "stopped")) != 1 {
			t.Fatalf("the lease was released, or a still leads: %v", h)
		}
		time.Sleep(15 * time.Second)
		if server.Exists(leaseKey) {
			t.Error("the lease is still renewed")
		}
	})
}

func TestCallbacksAreNotCalledWithoutATerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a").run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Minute)
		b.end()
		if b.err != nil || len(h.of("b", "stopped"))+len(h.of("b", "started")) != 0 {
			t.Errorf("Run returned %v: %v", b.err, h)
		}
		a.end()

		// The acquisition has been sent, and the reply never arrives.
		c := newCandidate(t, h, server, "c")
		c.link.Silence()
		c.run()
		time.Sleep(10 * time.Millisecond)
		c.end()
		c.link.Mend()
		time.Sleep(time.Second)
		if server.Exists(leaseKey) || len(h.of("c", "stopped")) != 0 {
			t.Errorf("a key is left, or a term that never was has ended: %v", h)
		}
	})
}

// This happens when a Pod of a StatefulSet restarts before its old lease has expired.
func TestLeaseOfAnEarlierProcessWithTheSameIdentityIsNotOurs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		before := newCandidate(t, h, server, "pod-0").run()
		time.Sleep(5 * time.Second)
		before.link.Silence() // To Redis, this looks like a crash.
		after := newCandidate(t, h, server, "pod-0").run()
		ttl := server.TTL(leaseKey)
		time.Sleep(ttl - time.Millisecond)
		if after.IsLeader() || after.Epoch() != 0 {
			t.Fatal("it believes in a name")
		}
		if id, epoch := after.Leader(); id != "pod-0" || epoch != 1 {
			t.Errorf("the leader is %q under %d", id, epoch)
		}
		time.Sleep(21 * time.Millisecond)
		if !after.IsLeader() || after.Epoch() != 2 {
			t.Fatalf("it does not lead after its turn has come: %v", h)
		}
	})
}

// Another candidate led and released while the leader was disconnected.
func TestTermHasOneEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a").run()
		time.Sleep(5 * time.Second)
		a.link.Cut()
		server.FastForward(15 * time.Second) // The clock of the server jumps.
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Second)
		b.end()
		a.link.Mend()
		time.Sleep(5 * time.Second)
		started := h.of("a", "started")
		if len(started) != 2 || started[0].epoch != 1 || started[1].epoch != 3 {
			t.Fatalf("want terms 1 and 3: %v", h)
		}
		if stopped := h.of("a", "stopped"); len(stopped) != 1 || stopped[0].at > started[1].at {
			t.Fatalf("a led again without having been stopped: %v", h)
		}
	})
}
