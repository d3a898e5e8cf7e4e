package election

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestStepDownHandsOverAndStaysOutForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		var cause error
		a := newCandidate(t, h, server, "a", func(c *Config) {
			c.ReleaseOnCancel = false // StepDown releases the lease anyway.
			c.Callbacks.OnStartedLeading = func(ctx context.Context) {
				<-ctx.Done()
				cause = context.Cause(ctx)
				time.Sleep(time.Second)
			}
		}).run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Second)

		if err := b.StepDown(t.Context()); !errors.Is(err, ErrNotLeading) {
			t.Errorf("StepDown of a follower: %v", err)
		}
		begin := time.Now()
		if err := a.StepDown(t.Context()); err != nil {
			t.Fatal(err)
		}
		if d := time.Since(begin); d < time.Second || d > 1100*time.Millisecond {
			t.Errorf("StepDown took %v, the work another second", d)
		}
		synctest.Wait()
		if !errors.Is(cause, ErrSteppedDown) || !b.IsLeader() {
			t.Fatalf("the cause for the work is %v, b leads: %v", cause, b.IsLeader())
		}
		b.end()
		time.Sleep(900 * time.Millisecond)
		if a.IsLeader() {
			t.Error("a did not wait for a RetryPeriod")
		}
		time.Sleep(1200 * time.Millisecond)
		if !a.IsLeader() || a.Epoch() != 3 {
			t.Errorf("a does not take part again: %v", h)
		}
	})
}

func TestStepDownWithAContextThatEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a", func(c *Config) {
			c.Callbacks.OnStartedLeading = func(ctx context.Context) {
				<-ctx.Done()
				time.Sleep(time.Minute)
			}
		}).run()
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := a.StepDown(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("StepDown: %v", err)
		}
		a.link.Cut()
		if err := a.StepDown(t.Context()); !errors.Is(err, ErrLost) {
			t.Errorf("StepDown of a term that is lost: %v", err)
		}
	})
}

// The manager is closed too early: the lease is left to expire.
func TestStepDownWithAClosedManagerReturnsErrLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := newCandidate(t, newHistory(), server, "a").run()
		time.Sleep(time.Second)
		_ = a.m.Close()
		if err := a.StepDown(t.Context()); !errors.Is(err, ErrLost) || !errors.Is(err, redlock.ErrClosed) || !server.Exists(leaseKey) {
			t.Errorf("StepDown returned %v; the lease is there: %v", err, server.Exists(leaseKey))
		}
	})
}

func TestOnlyOutagesAreLoggedAsInterruptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		lines := make(chan string, 100)
		a := newCandidate(t, newHistory(), server, "a", func(c *Config) {
			c.Logger = funcr.New(func(_, line string) {
				if strings.Contains(line, "Election ") {
					lines <- line
				}
			}, funcr.Options{})
		}).run()
		for range 3 {
			time.Sleep(5 * time.Second)
			if err := a.StepDown(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		if len(lines) > 0 {
			t.Errorf("after it has stepped down it logs %s", <-lines)
		}
		a.link.Cut()
		time.Sleep(time.Minute)
		a.link.Mend()
		time.Sleep(5 * time.Second)
		if len(lines) != 2 {
			t.Fatalf("an outage is logged with %d lines, want 2", len(lines))
		}
		for _, want := range []string{"Election is interrupted", "Election continues"} {
			if line := <-lines; !strings.Contains(line, want) {
				t.Errorf("it logs %s, want %q", line, want)
			}
		}
	})
}

func TestRequestStepDownHandsOverGracefully(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a", func(c *Config) {
			c.ReleaseOnCancel = false // StepDown releases the lease anyway.
			c.Callbacks.OnStartedLeading = func(ctx context.Context) {
				<-ctx.Done()
				if epoch, _ := EpochFrom(ctx); epoch == 1 && !errors.Is(context.Cause(ctx), ErrSteppedDown) {
					t.Errorf("the cause for the work is %v", context.Cause(ctx))
				}
				time.Sleep(time.Minute)
			}
		}).run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Second)

		begin := time.Since(h.start)
		if err := RequestStepDown(t.Context(), b.m, "ns", "name"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(62*time.Second + 10*time.Millisecond) // This covers one RetryPeriod and the time of the work.
		if !b.IsLeader() {
			t.Fatalf("b does not lead: %v", h)
		}
		returned, started := h.of("a", "returned")[0].at, h.of("b", "started")[0].at
		if returned > started || started-returned > 10*time.Millisecond {
			t.Errorf("the work returned at %v, and the next began at %v", returned, started)
		}
		if heard := returned - begin - time.Minute; heard > 2*time.Second {
			t.Errorf("the leader received the request after %v, RetryPeriod is 2s", heard)
		}
		time.Sleep(time.Minute)
		if !b.IsLeader() {
			t.Error("the next leader was asked as well")
		}
		b.end()
		time.Sleep(time.Second)
		if !a.IsLeader() {
			t.Errorf("a does not take part again: %v", h)
		}
	})
}

func TestRequestStepDownReturnsWhyItFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		c := newCandidate(t, newHistory(), server, "a")
		if err := RequestStepDown(t.Context(), c.m, "ns", "name"); !errors.Is(err, ErrNoLeader) || !strings.Contains(err.Error(), "ns/name") {
			t.Errorf("without a leader the error is %v", err)
		}
		if err := RequestStepDown(t.Context(), c.m, "ns", ""); err == nil {
			t.Error("an election without a name is accepted")
		}
		if err := RequestStepDown(t.Context(), nil, "ns", "name"); err == nil {
			t.Error("no Manager is accepted")
		}
		if err := c.m.NewLock(leaseKey).TryLock(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := RequestStepDown(t.Context(), c.m, "ns", "name"); !errors.Is(err, redlock.ErrBareLease) {
			t.Errorf("for a bare lock the error is %v", err)
		}
	})
}

// Its context ended before the request, without ReleaseOnCancel, and its work takes another ten seconds.
func TestLeaderThatIsStoppingStepsDown(t *testing.T) {
	for name, stepDown := range map[string]func(t *testing.T, a *replica) error{
		"StepDown": func(t *testing.T, a *replica) error { return a.StepDown(t.Context()) },
		"RequestStepDown": func(t *testing.T, a *replica) error {
			defer func() { <-a.done }()
			return RequestStepDown(t.Context(), a.m, "ns", "name")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, _ := bubble.Redis(t)
				a := newCandidate(t, newHistory(), server, "a", func(c *Config) {
					c.ReleaseOnCancel = false
					c.Callbacks.OnStartedLeading = func(ctx context.Context) { <-ctx.Done(); time.Sleep(10 * time.Second) }
				}).run()
				time.Sleep(time.Second)
				a.stop(nil)
				time.Sleep(time.Second)
				if err := stepDown(t, a); err != nil || server.Exists(leaseKey) {
					t.Errorf("the error is %v, and the lease is still there: %v", err, server.Exists(leaseKey))
				}
			})
		})
	}
}
