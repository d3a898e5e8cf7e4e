//go:build long || !race

package election

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestLeaseDurationNeedNotBeWholeSeconds(t *testing.T) {
	for _, d := range []time.Duration{50 * time.Millisecond, 900 * time.Millisecond, 1900 * time.Millisecond} {
		t.Run(d.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, _ := bubble.Redis(t)
				h := newHistory()
				short := func(c *Config) {
					c.LeaseDuration, c.RenewDeadline, c.RetryPeriod = d, d-time.Millisecond, d/2
				}
				a := newCandidate(t, h, server, "a", short).run()
				time.Sleep(time.Millisecond)
				newCandidate(t, h, server, "b", short).run()
				time.Sleep(100 * d)
				if !a.IsLeader() || len(h.of("", "started")) != 1 {
					t.Fatalf("a healthy leader was taken over: %v", h)
				}
			})
		})
	}
}

// Every line that is logged takes longer than a LeaseDuration.
func TestBlockedLogDoesNotCostTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a", func(c *Config) {
			c.Logger = funcr.New(func(string, string) { time.Sleep(20 * time.Second) }, funcr.Options{Verbosity: 1})
		})
		a.link.Cut() // The end of an outage is logged too.
		a.run()
		time.Sleep(time.Second)
		a.link.Mend()
		time.Sleep(5 * time.Minute)
		if started := h.of("a", "started"); !a.IsLeader() || len(started) != 1 || started[0].epoch != 1 {
			t.Errorf("a leads: %v; want one term: %v", a.IsLeader(), h)
		}
	})
}

func TestStopWithoutRedisEndsWithTheLease(t *testing.T) {
	for name, sever := range map[string]func(*bubble.Link){"cut": (*bubble.Link).Cut, "silent": (*bubble.Link).Silence} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, _ := bubble.Redis(t)
				h := newHistory()
				a := newCandidate(t, h, server, "a", func(c *Config) {
					c.Callbacks.OnStartedLeading = func(ctx context.Context) {
						<-ctx.Done()
						time.Sleep(time.Minute)
					}
				}).run()
				time.Sleep(5 * time.Second)
				sever(a.link)
				a.stop(nil)
				time.Sleep(10 * time.Second)
				if len(h.of("a", "stopped")) != 1 || a.IsLeader() {
					t.Fatalf("the loss was not reported: %v", h)
				}
				<-a.done
				if returned := h.of("a", "returned"); len(returned) != 1 {
					t.Fatalf("Run returned before its work: %v", h)
				}
			})
		})
	}
}
