//go:build long || !race

package redlock_test

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// While a node is unreachable, the Manager subscribes less and less often. When it is back, it subscribes soon.
func TestSubscriptionIsBackAsSoonAsTheNodeAnswers(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithAutoRenew(2*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		watch := p.Watch("k")
		defer watch.Close()
		watch.Poll = time.Hour
		p.each((*bubble.Link).Cut)
		if _, err := p.TTL(t.Context(), "k"); err == nil {
			t.Fatal("the node answers")
		}
		time.Sleep(30 * time.Minute)
		p.each((*bubble.Link).Mend)
		_, err := p.TTL(t.Context(), "k")
		must.Succeed(t, err)
		time.Sleep(100 * time.Millisecond)
		must.Succeed(t, watch.Wait(t.Context(), time.Hour)) // a release may have been missed
		released := time.Now()
		mustRelease(t, l)
		must.Succeed(t, watch.Wait(t.Context(), time.Hour))
		if d := time.Since(released); d > 100*time.Millisecond {
			t.Errorf("the release was noticed after %v", d)
		}
	})
}

// A Sentinel client closes its connections when another server becomes the primary. The old primary is frozen and closes no
// connection, and the Manager sends no command that would open one. The subscription still moves.
func TestSubscriptionOfAnIdleManagerFollowsTheSentinels(t *testing.T) {
	t.Parallel()
	d := redistest.StartSentinel(t)
	c := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: d.Name(), SentinelAddrs: d.Addrs()})
	t.Cleanup(func() { _ = c.Close() })
	m := realManager(t, []redlock.Node{c}, redlock.Config{})
	l := m.NewLock("k")
	must.Succeed(t, l.TryLock(t.Context()))
	mustRelease(t, l) // the end of a lease would send a command
	watch := m.Watch("k")
	defer watch.Close()
	subscribedTo := func(s *redistest.Server) func() bool {
		return func() bool {
			const channel = "k:released"
			return s.Client().PubSubNumSub(t.Context(), channel).Val()[channel] == 1
		}
	}
	primary, replica := d.Primary(), d.Replica()
	wait.For(t, "the primary has the subscription", subscribedTo(primary))
	primary.Stop()
	wait.For(t, "the new primary has the subscription", subscribedTo(replica)) // probes are two minutes apart
}
