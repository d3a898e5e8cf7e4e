package election

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestWorkThatWaitsForOnStoppedLeadingIsToldTheRemedy(t *testing.T) {
	for name, row := range map[string]struct {
		isDeadlocked, hasLogger bool
		warnings, errors        int
	}{
		"without a logger":                        {isDeadlocked: true, warnings: 1},
		"with a logger":                           {isDeadlocked: true, hasLogger: true, errors: 1},
		"control: the work ends with its context": {},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := defaultlog.Record(t)
				server, _ := bubble.Redis(t)
				stopped, stop := context.WithCancel(t.Context())
				a := newCandidate(t, newHistory(), server, "a", func(c *Config) {
					c.Callbacks.OnStoppedLeading = stop
					if row.isDeadlocked {
						c.Callbacks.OnStartedLeading = func(context.Context) { <-stopped.Done() }
					}
					if row.hasLogger {
						c.Logger = logr.FromSlogHandler(slog.Default().Handler())
					}
				}).run()
				time.Sleep(time.Minute)

				a.stop(nil)
				time.Sleep(defaultLease)
				synctest.Wait()
				log.Want(row.warnings+row.errors, "it must not wait for OnStoppedLeading")
				log.Want(row.warnings, "level=WARN")
				log.Want(row.errors, "level=ERROR")
			})
		})
	}
}

func TestOnStoppedLeadingThatHangsCountsAsWorkThatDoesNotStop(t *testing.T) {
	stepDown := func(t *testing.T, a *replica) { must.Succeed(t, RequestStepDown(t.Context(), a.m, "ns", "name")) }
	for name, row := range map[string]struct {
		end         func(*testing.T, *replica)
		stopTimeout time.Duration
		failsCheck  bool
	}{
		"after a step-down":                      {stepDown, 20 * time.Second, true},
		"after a step-down, without StopTimeout": {stepDown, 0, false},
		"after SIGTERM":                          {func(_ *testing.T, a *replica) { a.stop(nil) }, 20 * time.Second, true},
		"after a loss, without StopTimeout":      {func(_ *testing.T, a *replica) { a.link.Cut() }, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, registry := defaultlog.Record(t), prometheus.NewRegistry()
				server, _ := bubble.Redis(t)
				hang, endHang := context.WithCancel(t.Context())
				a := newCandidate(t, newHistory(), server, "a", func(c *Config) {
					c.StopTimeout, c.Registerer = row.stopTimeout, registry
					c.Callbacks.OnStoppedLeading = func() { <-hang.Done() }
				}).run()
				time.Sleep(time.Second)

				row.end(t, a)
				time.Sleep(14 * time.Second)
				must.Succeed(t, a.Check(nil))
				log.Want(0, "")

				time.Sleep(30 * time.Second)
				if err := a.Check(nil); (err != nil) != row.failsCheck || err != nil && !strings.Contains(err.Error(), "OnStoppedLeading") {
					t.Errorf("the check says %v", err)
				}
				if seconds := value(t, registry, "stopping_seconds", "ns/name", ""); seconds < 30 {
					t.Errorf("the metric shows %vs", seconds)
				}
				log.Want(1, "OnStoppedLeading has not returned")

				endHang()
				synctest.Wait()
				if a.Check(nil) != nil || a.Stopping() != 0 {
					t.Errorf("after the return, it is stopping for %v: %v", a.Stopping(), a.Check(nil))
				}
			})
		})
	}
}

func TestHealthyElectionLogsNothingInTermAfterTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, h := defaultlog.Record(t), newHistory()
		server, _ := bubble.Redis(t)
		stopsSlowly := func(c *Config) {
			c.Callbacks.OnStartedLeading = func(ctx context.Context) { <-ctx.Done(); time.Sleep(5 * time.Second) }
			c.Callbacks.OnStoppedLeading = func() { time.Sleep(5 * time.Second) }
		}
		a := newCandidate(t, h, server, "a", stopsSlowly).run()
		newCandidate(t, h, server, "b", stopsSlowly).run()
		time.Sleep(time.Second)
		for range 3 {
			must.Succeed(t, RequestStepDown(t.Context(), a.m, "ns", "name"))
			time.Sleep(3 * defaultLease)
		}
		if terms := len(h.of("", "started")); terms != 4 {
			t.Errorf("there were %d terms, want 4: %v", terms, h)
		}
		log.Want(0, "")
	})
}
