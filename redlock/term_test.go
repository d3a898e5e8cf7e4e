package redlock_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestCloseWaitsForTheLogOfALoss(t *testing.T) {
	for writing, want := range map[time.Duration]string{
		500 * time.Millisecond: "<nil>, 1 written",
		time.Minute:            "redlock: closing: after 1s the Logger is still at work, 0 written",
	} {
		inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
			var written atomic.Int32
			slow := funcr.New(func(string, string) { time.Sleep(writing); written.Add(1) }, funcr.Options{})
			p := w.instance(t, redlock.Config{Logger: slow})
			l := p.NewLock("k")
			must.Succeed(t, l.TryLock(t.Context()))
			<-l.Lost()
			time.Sleep(time.Millisecond)
			if got := fmt.Sprintf("%v, %d written", p.Close(), written.Load()); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			time.Sleep(writing)
		})
	}
}

// A slow logger does not delay the report of another loss.
func TestSlowLoggerDelaysNoOtherLoss(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		slow := funcr.New(func(string, string) { time.Sleep(time.Minute) }, funcr.Options{})
		p := w.instance(t, redlock.Config{Expiry: 10 * time.Second, Logger: slow})
		const renewed = 50 // so many that their renewals share pipelines
		var keys []string
		for i := range renewed + 2 {
			keys = append(keys, fmt.Sprint("k", i))
		}
		lost := make(map[string]<-chan struct{}) // a look at the Lock itself would tell it
		for i, key := range keys {
			var opts []redlock.LockOption
			if i < renewed {
				opts = append(opts, redlock.WithAutoRenew(3*time.Second))
			}
			l := p.NewLock(key, opts...)
			must.Succeed(t, l.TryLock(t.Context()))
			lost[key] = l.Lost()
		}
		want := func(keys ...string) {
			t.Helper()
			for _, key := range keys {
				select {
				case <-lost[key]:
				default:
					t.Errorf("the loss of %q is not reported", key)
				}
			}
		}
		for _, s := range w {
			for _, key := range keys[:renewed] {
				s.Del(key)
			}
		}
		time.Sleep(4 * time.Second)
		want(keys[:renewed]...) // by their renewals
		time.Sleep(6 * time.Second)
		want(keys...)               // by the clock
		time.Sleep(5 * time.Minute) // the logger comes to its end
	})
}

// When the validity or the renewal of the first lease is due, the handle already has another lease.
func TestEndOfAnOldTermLeavesTheNewOne(t *testing.T) {
	for name, opts := range map[string][]redlock.LockOption{"alone": nil, "renewed": {redlock.WithAutoRenew(4 * time.Second)}} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				l := w.instance(t, redlock.Config{Expiry: 10 * time.Second}).NewLock("k", opts...)
				must.Succeed(t, l.TryLock(t.Context()))
				first := l.Lost()
				synctest.Wait()
				must.Succeed(t, l.Unlock(t.Context()))
				time.Sleep(3 * time.Second)
				must.Succeed(t, l.TryLock(t.Context()))
				must.Succeed(t, l.Extend(t.Context(), 2*time.Minute))
				time.Sleep(time.Minute)
				if !l.Held() || isLost(l) {
					t.Error("the second lease is lost")
				}
				select {
				case <-first:
					t.Error("the first lease, which was released, is lost")
				default:
				}
				mustRelease(t, l)
			})
		})
	}
}

// From the start of Unlock the lease is not held, however long Unlock takes.
func TestNothingIsHeldFromTheStartOfUnlock(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		ctx, cancel := l.Context(t.Context())
		defer cancel()
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 100*time.Millisecond) })
		var wg sync.WaitGroup
		wg.Go(func() { must.Succeed(t, l.Unlock(t.Context())) })
		time.Sleep(50 * time.Millisecond) // on its way
		if w.holding("k") != len(w) {
			t.Fatal("it has been released")
		}
		if l.Held() || !l.ValidUntil().IsZero() || ctx.Err() == nil || isLost(l) {
			t.Errorf("held: %v, valid until %v, lost: %v; the error of its context is %v", l.Held(), l.ValidUntil(), isLost(l), ctx.Err())
		}
		wantIs(t, l.Extend(t.Context(), time.Second), redlock.ErrNotHeld)
		wg.Wait()
	})
}

// Only the first node is fast. Its answer is not a majority.
func TestUnlockWaitsForTheMajority(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		p.links[1].Delay(bubble.ToServer, 100*time.Millisecond)
		p.links[2].Delay(bubble.ToServer, 110*time.Millisecond)
		must.Succeed(t, l.Unlock(t.Context()))
		if n := w.holding("k"); n > 1 {
			t.Errorf("the lease is on %d servers", n)
		}
	})
}

// A node that is a little slower than the majority is not reported as one that did not answer.
func TestUnlockWaitsForNodesThatAreNearlyAsFast(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		must.Succeed(t, l.Unlock(t.Context())) // the scripts are known
		for _, ways := range [][]time.Duration{{0, 0, 4 * time.Millisecond}, {20 * time.Millisecond, 20 * time.Millisecond, 35 * time.Millisecond}} {
			must.Succeed(t, l.TryLock(t.Context()))
			time.Sleep(time.Second)
			for i, way := range ways {
				p.links[i].Delay(bubble.ToServer, way)
			}
			must.Succeed(t, l.Unlock(t.Context()))
			w.wantFree(t, "k")
		}
	})
}
