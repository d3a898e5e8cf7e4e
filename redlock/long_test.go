//go:build long

package redlock_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// A proxy closes every subscription. The Manager connects less and less often, and waiters poll.
func TestSubscriptionsThatEndAtOnceBecomeRare(t *testing.T) {
	t.Parallel()
	for name, after := range map[string]time.Duration{"at once": 0, "when they are confirmed": time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
				link := bubble.NewLink(w[0])
				var made atomic.Int64
				w[0].Server().SetPreHook(func(_ *server.Peer, cmd string, _ ...string) bool {
					if cmd == "SUBSCRIBE" {
						made.Add(1)
						time.AfterFunc(after, link.Break)
					}
					return after == 0 && cmd == "SUBSCRIBE"
				})
				subscriptions := link.Client(t)
				p := w.instance(t, redlock.Config{RetryDelay: 200 * time.Millisecond}, func(c *redis.Client) redlock.Node {
					return subscribedElsewhere{c, subscriptions}
				})
				holder, l := p.NewLock("k", redlock.WithAutoRenew(2*time.Second)), p.NewLock("k")
				must.Succeed(t, holder.TryLock(t.Context()))
				acquired := make(chan error, 1)
				async(t, func() { acquired <- l.Lock(t.Context()) })
				const long = 30 * time.Minute
				time.Sleep(long)
				if n := made.Load(); n < 20 || n > 60 {
					t.Errorf("%d subscriptions in %v", n, long)
				}
				released := time.Now()
				mustRelease(t, holder)
				must.Succeed(t, <-acquired)
				if d := time.Since(released); d > time.Second {
					t.Errorf("acquired %v after the release", d)
				}
			})
		})
	}
}
