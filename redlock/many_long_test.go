//go:build long || !race

package redlock_test

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// The TTL that a waiter has read may change.
func TestWaiterNoticesATTLThatChanged(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ttl    time.Duration // 0 for none
		end    func(w world)
		expiry time.Duration
		within time.Duration
	}{
		"shortened":               {time.Hour, func(w world) { w.each(func(i int) { w[i].SetTTL("k", time.Second) }) }, time.Hour, time.Minute + 2*time.Second},
		"shortened, short expiry": {time.Hour, func(w world) { w.each(func(i int) { w[i].SetTTL("k", time.Second) }) }, 10 * time.Second, 12 * time.Second},
		"deleted":                 {time.Hour, func(w world) { w.each(func(i int) { w[i].Del("k") }) }, time.Hour, time.Minute + time.Second},
		"without TTL, deleted":    {0, func(w world) { w.each(func(i int) { w[i].Del("k") }) }, 10 * time.Second, 11 * time.Second},
		"flushed":                 {time.Hour, func(w world) { w.each(func(i int) { w[i].FlushAll() }) }, 10 * time.Second, 11 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				w.each(func(i int) {
					must.Succeed(t, w[i].Set("k", "another library's"))
					w[i].SetTTL("k", c.ttl)
				})
				l := w.instance(t, redlock.Config{Expiry: c.expiry}).NewLock("k")
				acquired := make(chan error, 1)
				async(t, func() { acquired <- l.Lock(t.Context()) })
				time.Sleep(c.expiry + c.expiry/3)
				begin := time.Now()
				c.end(w)
				must.Succeed(t, <-acquired)
				if d := time.Since(begin); d > c.within {
					t.Errorf("acquired %v after its end", d)
				}
			})
		})
	}
}

func TestUnlockWaitsForAHealthyNodeThatIsFarther(t *testing.T) {
	for _, farther := range []time.Duration{10 * time.Millisecond, 60 * time.Millisecond} {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			p := w.instance(t, redlock.Config{})
			p.links[2].Delay(bubble.ToServer, farther)
			for i := range 100 {
				l := p.NewLock("k")
				if i%2 == 1 {
					l = p.NewLock("k", redlock.WithQuorumFencing("fence"))
				}
				must.Succeed(t, l.TryLock(t.Context()))
				must.Succeed(t, l.Unlock(t.Context()))
				w.wantFree(t, "k")
			}
		})
	}
}
