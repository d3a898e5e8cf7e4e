//go:build long || !race

package redlock_test

import (
	"errors"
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

// If one of three nodes refuses, does not answer, or answers too late, Unlock names it. It waits for that node only until this is known.
func TestFailedMinorityDelaysUnlockOnlyAtFirst(t *testing.T) {
	const timeout = 500 * time.Millisecond
	for name, fail := range map[string]func(*bubble.Link){
		"refusing": (*bubble.Link).Cut,
		"silent":   (*bubble.Link).Silence,
		"slow":     func(l *bubble.Link) { l.Delay(bubble.ToClient, timeout+100*time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{OperationTimeout: timeout})
				p.each(func(l *bubble.Link) { l.Delay(bubble.Both, time.Millisecond) })
				fail(p.links[1])
				var unlocking time.Duration
				for range 20 {
					l := p.NewLock("k")
					begin := time.Now()
					must.Succeed(t, l.TryLock(t.Context()))
					locked := time.Now()
					var q *redlock.QuorumError
					if err := l.Unlock(t.Context()); !errors.As(err, &q) || q.Unwrap() != nil || len(q.NodeErrors) != 1 || q.NodeErrors[1] == nil {
						t.Fatalf("error is %v, want one that names node 1", err)
					}
					if took := locked.Sub(begin); took > 20*time.Millisecond {
						t.Errorf("TryLock took %v", took)
					}
					unlocking += time.Since(locked)
					time.Sleep(200 * time.Millisecond)
				}
				if unlocking > timeout+100*time.Millisecond {
					t.Errorf("20 calls of Unlock took %v", unlocking)
				}
				p.links[1].Mend()
				time.Sleep(5 * time.Second)
			})
		})
	}
}
