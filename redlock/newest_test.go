//go:build newest

package redlock_test

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

func init() {
	maps.Copy(nodeKinds, map[string]func(*testing.T, *redistest.Server, string) redlock.Node{
		"auto-pipelining": func(t *testing.T, _ *redistest.Server, proxy string) redlock.Node {
			return piped(t, dial(t, proxy, retrying).AutoPipeline)
		},
		"asynchronous auto-pipelining": func(t *testing.T, _ *redistest.Server, proxy string) redlock.Node {
			return piped(t, dial(t, proxy, retrying).AsyncAutoPipeline)
		},
		"auto-pipelining cluster": func(t *testing.T, s *redistest.Server, proxy string) redlock.Node {
			return piped(t, cluster(t, s, proxy).AutoPipeline)
		},
	})
}

func piped(t *testing.T, make func() (*redis.AutoPipeliner, error)) redlock.Node {
	ap, err := make()
	must.Succeed(t, err)
	t.Cleanup(func() { _ = ap.Close() })
	return ap
}

// More commands than may be in flight wait for their turn.
func TestThousandsOfLeasesAtOnceOverAnAutoPipeline(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Attempts: 1}, func(c *redis.Client) redlock.Node { return piped(t, c.AutoPipeline) })
		p.warmUp(t)
		p.links[0].Delay(bubble.Both, 5*time.Millisecond)
		locks := p.locks(6000)
		for _, err := range tryAll(t, locks) {
			must.Succeed(t, err)
		}
		released := make(chan error)
		for _, l := range locks {
			async(t, func() { released <- l.Unlock(context.Background()) })
		}
		for range locks {
			must.Succeed(t, <-released)
		}
		if n := len(w[0].Keys()); n > 0 {
			t.Errorf("%d keys are left", n)
		}
	})
}
