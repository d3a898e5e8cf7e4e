//go:build long && !gate

package redlock_test

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestManyLeasesOnAFarServer(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		leases          int
		roundTrip       time.Duration
		ttl, renewEvery time.Duration
	}{
		{500, 100 * time.Millisecond, 5 * time.Second, 1500 * time.Millisecond},
		{10_000 / slowdown, 10 * time.Millisecond, 10 * time.Second, 3 * time.Second},
	} {
		t.Run(strconv.Itoa(c.leases), func(t *testing.T) {
			inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{Expiry: c.ttl})
				p.links[0].Delay(bubble.Both, c.roundTrip/2)
				locks := make([]*redlock.Lock, c.leases)
				var refused, lost, stuck atomic.Int64
				each := func(f func(l *redlock.Lock)) {
					var wg sync.WaitGroup
					for _, l := range locks {
						wg.Go(func() { f(l) })
					}
					wg.Wait()
				}
				for i := range locks {
					locks[i] = p.NewLock(strconv.Itoa(i), redlock.WithAutoRenew(c.renewEvery))
				}
				each(func(l *redlock.Lock) {
					if l.TryLock(t.Context()) != nil {
						refused.Add(1)
					}
				})
				time.Sleep(3 * c.ttl)
				each(func(l *redlock.Lock) {
					if !l.Held() {
						lost.Add(1)
					}
					if l.Unlock(t.Context()) != nil {
						stuck.Add(1)
					}
				})
				if refused.Load()+lost.Load()+stuck.Load() > 0 {
					t.Errorf("%d refused, %d lost, %d not released", refused.Load(), lost.Load(), stuck.Load())
				}
			})
		})
	}
}

// Leases end early on some nodes, as if a clock jumped or somebody deleted the key, so there are several holders at a time. Their
// tokens still differ, and grow from one acquisition to the next.
func TestQuorumTokensGrowWhenClocksJump(t *testing.T) {
	t.Parallel()
	const seeds = 50 / slowdown
	acquired := 0
	for seed := range uint64(seeds) {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			random := rand.New(rand.NewPCG(seed, 1))
			var mu sync.Mutex
			highest := uint64(0)
			owner := map[uint64]int{}
			for i := range 4 {
				p := w.instance(t, redlock.Config{Attempts: 1})
				p.each(func(l *bubble.Link) {
					l.Delay(bubble.ToServer, time.Duration(random.IntN(8))*time.Millisecond)
					l.Delay(bubble.ToClient, time.Duration(random.IntN(8))*time.Millisecond)
				})
				pauses := rand.New(rand.NewPCG(seed, uint64(i)+2))
				async(t, func() {
					l := p.NewLock("k", redlock.WithQuorumFencing("f"))
					for range 30 {
						mu.Lock()
						floor := highest
						mu.Unlock()
						if l.TryLock(context.Background()) == nil {
							mu.Lock()
							token := l.FencingToken()
							if other, taken := owner[token]; taken || token <= floor {
								t.Errorf("seed %d: token %d, which %d has had, after %d", seed, token, other, floor)
							}
							owner[token], highest = i, max(highest, token)
							acquired++
							mu.Unlock()
							time.Sleep(time.Duration(pauses.IntN(10)) * time.Millisecond)
							_ = l.Unlock(context.Background())
						}
						time.Sleep(time.Duration(pauses.IntN(20)) * time.Millisecond)
					}
				})
			}
			for range 300 {
				time.Sleep(time.Duration(random.IntN(5)) * time.Millisecond)
				w[random.IntN(3)].Del("k")
			}
			time.Sleep(5 * time.Second)
		})
	}
	if acquired < 10*seeds {
		t.Errorf("only %d acquisitions", acquired)
	}
}

// What was sent before an outage is undone together when the node answers again.
func TestThousandsOfLateLeasesAreReleasedTogether(t *testing.T) {
	t.Parallel()
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Attempts: 1, Expiry: 5 * time.Minute})
		p.warmUp(t)
		p.links[0].Delay(bubble.Both, 5*time.Millisecond)
		p.links[0].Hold(bubble.ToServer)
		for _, err := range tryAll(t, p.locks(5000)) {
			wantIs(t, err, redlock.ErrNotAcquired)
		}
		time.Sleep(10 * time.Second)
		p.links[0].Release(bubble.ToServer)
		time.Sleep(10 * time.Millisecond)
		synctest.Wait()
		if n := len(w[0].Keys()); n < 400 { // how many depends on how the attempts fell into batches
			t.Fatalf("only %d late leases", n)
		}
		time.Sleep(2 * time.Second) // 200 round trips
		if n := len(w[0].Keys()); n > 0 {
			t.Errorf("%d keys are left after 2s", n)
		}
	})
}

// Fifteen hundred Locks wait for one key, and do not slow down other leases.
func TestManyWaitersForOneKey(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, w world) {
		const crowd = 1500
		p := w.instance(t, redlock.Config{Expiry: 3 * time.Second})
		p.each(func(l *bubble.Link) { l.Delay(bubble.Both, time.Millisecond) })
		renewed := p.NewLock("renewed", redlock.WithAutoRenew(time.Second))
		must.Succeed(t, renewed.TryLock(t.Context()))
		holder := p.NewLock("k", redlock.WithAutoRenew(time.Second))
		must.Succeed(t, holder.TryLock(t.Context()))

		acquired := make(chan *redlock.Lock)
		for range crowd {
			async(t, func() {
				l := p.NewLock("k")
				must.Succeed(t, l.Lock(t.Context()))
				acquired <- l
			})
		}
		time.Sleep(time.Minute)
		if !renewed.Held() || !holder.Held() {
			t.Fatal("a lease is lost")
		}
		other := p.NewLock("other")
		begin := time.Now()
		must.Succeed(t, other.Lock(t.Context()))
		mustRelease(t, other)
		if d := time.Since(begin); d > 100*time.Millisecond {
			t.Errorf("another key took %v", d)
		}
		before := w.commands()
		mustRelease(t, holder)
		for range crowd {
			mustRelease(t, <-acquired)
		}
		if n := (w.commands() - before) / crowd / len(w); n > 12 {
			t.Errorf("%d commands for each handover, on each server", n)
		}
	})
}
