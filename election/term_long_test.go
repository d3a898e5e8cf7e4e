//go:build long || !race

package election

import (
	"testing"
	"testing/synctest"
	"time"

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
