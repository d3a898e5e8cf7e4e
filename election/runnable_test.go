package election

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

// startFunc is a function as a Starter.
type startFunc func(ctx context.Context) error

func (f startFunc) Start(ctx context.Context) error { return f(ctx) }

// member is an ElectedRunnable with its own manager and network.
type member struct {
	*ElectedRunnable
	link *bubble.Link
	m    *redlock.Manager
	stop context.CancelFunc
	err  chan error // It receives the result of Start.
}

// join starts a member of the election ns/name. construct returns its ElectedRunnable. It is stopped when the test ends.
func join(t *testing.T, server *miniredis.Miniredis, name string, construct func(Config) (*ElectedRunnable, error)) *member {
	t.Helper()
	m := &member{link: bubble.NewLink(server), err: make(chan error, 1)}
	var err error
	if m.m, err = redlock.NewSingle(m.link.Client(t)); err != nil {
		t.Fatal(err)
	}
	if m.ElectedRunnable, err = construct(Config{Manager: m.m, Namespace: "ns", Name: "name", Identity: name}); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	m.stop = stop
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		m.err <- m.Start(ctx)
	}()
	t.Cleanup(func() { stop(); <-ended; _ = m.m.Close() })
	return m
}

// once returns a constructor that calls Runnable with f.
func once(f startFunc) func(Config) (*ElectedRunnable, error) {
	return func(cfg Config) (*ElectedRunnable, error) { return Runnable(cfg, f) }
}

// again returns a constructor that calls Restartable with f.
func again(f startFunc) func(Config) (*ElectedRunnable, error) {
	return func(cfg Config) (*ElectedRunnable, error) {
		return Restartable(cfg, func() (startFunc, error) { return f, nil })
	}
}

func TestRunnableRunsOnTheLeaderOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		work := func(name string) startFunc {
			return func(ctx context.Context) error {
				epoch, _ := EpochFrom(ctx)
				h.add(name, "started", epoch)
				<-ctx.Done()
				time.Sleep(time.Minute)
				h.add(name, "returned", epoch)
				return nil
			}
		}
		a := join(t, server, "a", once(work("a")))
		time.Sleep(time.Second)
		b := join(t, server, "b", once(work("b")))
		time.Sleep(time.Minute)
		if a.NeedLeaderElection() || !a.IsLeader() || b.IsLeader() || len(h.of("", "started")) != 1 {
			t.Fatalf("a leads: %v, b: %v: %v", a.IsLeader(), b.IsLeader(), h)
		}
		a.stop()
		if err := <-a.err; err != nil {
			t.Errorf("Start returned %v", err)
		}
		time.Sleep(10 * time.Millisecond)
		returned, started := h.of("a", "returned"), h.of("b", "started")
		if len(returned) != 1 || len(started) != 1 || started[0].at < returned[0].at || started[0].epoch != 2 {
			t.Errorf("a's work must return before b's starts: %v", h)
		}
	})
}

func TestRunnableReturnsAtOnceWhenTheLeaseIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		release := make(chan struct{})
		// This work ignores its context.
		a := join(t, server, "a", once(func(context.Context) error { <-release; return nil }))
		time.Sleep(time.Second)
		server.Del(leaseKey)
		begin := time.Now()
		if err := <-a.err; !errors.Is(err, ErrLost) {
			t.Errorf("Start returned %v", err)
		}
		if d := time.Since(begin); d > 2*time.Second {
			t.Errorf("it took %v, RetryPeriod is 2s", d)
		}
		close(release)
	})
}

// The manager waits for Start when it stops.
func TestRunnableThatIsStoppingWaitsForItsWorkAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		returned := false
		a := join(t, server, "a", once(func(ctx context.Context) error {
			<-ctx.Done()
			time.Sleep(time.Minute)
			returned = true
			return nil
		}))
		time.Sleep(time.Second)
		a.stop()
		server.Del(leaseKey)
		if err := <-a.err; err != nil || !returned {
			t.Errorf("Start returned %v; the work had returned: %v", err, returned)
		}
	})
}

func TestRunnableEndsWhenItStepsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := join(t, server, "a", once(func(ctx context.Context) error {
			<-ctx.Done()
			time.Sleep(time.Minute)
			return nil
		}))
		time.Sleep(time.Second)
		if err := RequestStepDown(t.Context(), a.m, "ns", "name"); err != nil {
			t.Fatal(err)
		}
		if err := <-a.err; !errors.Is(err, ErrSteppedDown) {
			t.Errorf("Start returned %v", err)
		}
		if server.Exists(leaseKey) {
			t.Error("the lease was not released")
		}
	})
}

func TestRestartableStartsNewWorkForEveryTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		work := func(name string) startFunc {
			return func(ctx context.Context) error {
				epoch, _ := EpochFrom(ctx)
				h.add(name, "started", epoch)
				<-ctx.Done()
				h.add(name, "returned", epoch)
				return ctx.Err()
			}
		}
		a := join(t, server, "a", again(work("a")))
		time.Sleep(time.Second)
		server.Del(leaseKey)
		time.Sleep(3 * time.Second)
		if !a.IsLeader() || a.Epoch() != 2 {
			t.Fatalf("a does not lead again after a loss: %v", h)
		}
		b := join(t, server, "b", again(work("b")))
		time.Sleep(time.Second)
		if err := a.StepDown(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if !b.IsLeader() || a.IsLeader() {
			t.Fatalf("a did not hand over: %v", h)
		}
		time.Sleep(time.Minute)
		if err := b.StepDown(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if !a.IsLeader() || a.Epoch() != 4 {
			t.Errorf("a does not take part again: %v", h)
		}
		a.stop()
		b.stop()
		for _, m := range []*member{a, b} {
			if err := <-m.err; err != nil && !errors.Is(err, context.Canceled) {
				t.Errorf("Start returned %v", err)
			}
		}
		if len(h.of("", "started")) != len(h.of("", "returned")) {
			t.Errorf("work was left behind: %v", h)
		}
	})
}

// warming is work with a Warmup.
type warming struct {
	startFunc
	warmup func(ctx context.Context) error
}

func (w warming) Warmup(ctx context.Context) error { return w.warmup(ctx) }

func TestWarmupEndsBeforeTheElectionAndItsContextWithTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		var warm context.Context
		var terms atomic.Int32
		a := join(t, server, "a", func(cfg Config) (*ElectedRunnable, error) {
			return Restartable(cfg, func() (warming, error) {
				return warming{
					warmup: func(ctx context.Context) error {
						warm = ctx
						time.Sleep(time.Minute)
						if server.Exists(leaseKey) {
							t.Error("the candidate leads while it warms up")
						}
						return nil
					},
					startFunc: func(ctx context.Context) error {
						terms.Add(1)
						if warm.Err() != nil {
							t.Error("what was warmed up has ended before the term")
						}
						<-ctx.Done()
						select { // A controller's workers wait in the same way.
						case <-warm.Done():
						case <-time.After(time.Minute):
							t.Error("what was warmed up outlives the term")
						}
						return nil
					},
				}, nil
			})
		})
		time.Sleep(59 * time.Second)
		if a.IsLeader() {
			t.Error("it leads before it is warm")
		}
		time.Sleep(2 * time.Second)
		if err := a.StepDown(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(63 * time.Second)
		if !a.IsLeader() || terms.Load() != 2 {
			t.Errorf("after %d terms it leads: %v", terms.Load(), a.IsLeader())
		}
	})
}

func TestRunnableReturnsTheErrorOfItsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		bad := errors.New("bad")
		var constructed atomic.Int32
		for name, construct := range map[string]func(Config) (*ElectedRunnable, error){
			"work":        once(func(context.Context) error { return bad }),
			"restartable": again(func(context.Context) error { return bad }),
			"constructor": func(cfg Config) (*ElectedRunnable, error) {
				return Restartable(cfg, func() (startFunc, error) { constructed.Add(1); return nil, bad })
			},
			"warmup": func(cfg Config) (*ElectedRunnable, error) {
				return Runnable(cfg, warming{warmup: func(context.Context) error { return bad }})
			},
		} {
			if err := <-join(t, server, name, construct).err; !errors.Is(err, bad) {
				t.Errorf("%s: Start returned %v", name, err)
			}
			if server.Exists(leaseKey) {
				t.Errorf("%s: the lease is left", name)
			}
		}
		if n := constructed.Load(); n != 1 {
			t.Errorf("constructed %d times", n)
		}
	})
}

// Its work may go on in other goroutines.
func TestRunnableThatReturnsEarlyKeepsLeading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		for name, construct := range map[string]func(startFunc) func(Config) (*ElectedRunnable, error){"once": once, "again": again} {
			terms := make(chan context.Context, 2)
			a := join(t, server, name, construct(func(ctx context.Context) error { terms <- ctx; return nil }))
			time.Sleep(time.Minute)
			if !a.IsLeader() || len(terms) != 1 || (<-terms).Err() != nil {
				t.Errorf("%s: it leads: %v, and the work was started %d times", name, a.IsLeader(), len(terms)+1)
			}
			a.stop()
			if err := <-a.err; err != nil || server.Exists(leaseKey) {
				t.Errorf("%s: Start returned %v, and the lease is left: %v", name, err, server.Exists(leaseKey))
			}
		}
	})
}

func TestRunnableNeedsWorkAndItsOwnCallback(t *testing.T) {
	for says, make := range map[string]func() (*ElectedRunnable, error){
		"r is nil":         func() (*ElectedRunnable, error) { return Runnable(Config{}, nil) },
		"construct is nil": func() (*ElectedRunnable, error) { return Restartable[startFunc](Config{}, nil) },
		"Callbacks.OnStartedLeading": func() (*ElectedRunnable, error) {
			c := Config{}
			c.Callbacks.OnStartedLeading = func(context.Context) {}
			return once(nil)(c)
		},
		"Config.Manager is nil": func() (*ElectedRunnable, error) { return once(nil)(Config{Name: "x"}) },
	} {
		if _, err := make(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("the error is %v, want one that says %q", err, says)
		}
	}
}
