//go:build long || !race

package redlock_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestCallIsNotRefusedByItsOwnLateAttempt(t *testing.T) {
	for name, call := range map[string]func(ctx context.Context, p *instance, key string) error{
		"TryLock": func(ctx context.Context, p *instance, key string) error { return p.NewLock(key).TryLock(ctx) },
		"TryLock with a script": func(ctx context.Context, p *instance, key string) error {
			return p.NewLock(key, redlock.WithMetadata("m")).TryLock(ctx)
		},
		"TryLock with a lock delay": func(ctx context.Context, p *instance, key string) error {
			return p.NewLock(key, redlock.WithLockDelay(p.NewWitness(key, "", logr.Logger{}))).TryLock(ctx)
		},
		"Lock": func(ctx context.Context, p *instance, key string) error {
			return p.NewLock(key, redlock.WithMaxWait(1200*time.Millisecond)).Lock(ctx)
		},
		"Do": func(ctx context.Context, p *instance, key string) error {
			return p.Do(ctx, key, func(context.Context) error { return nil }, redlock.WithMaxWait(1200*time.Millisecond))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{})
				p.warmUp(t)
				for stall := 1400 * time.Millisecond; stall < 2200*time.Millisecond; stall += 100 * time.Millisecond {
					key := stall.String()
					w.answerReleases(key, 3)
					p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, time.Millisecond); l.Hold(bubble.ToClient) })
					time.AfterFunc(stall, func() { p.each(func(l *bubble.Link) { l.Release(bubble.ToClient) }) })
					if err := call(t.Context(), p, key); isContended(err) {
						t.Errorf("after a stall of %v: %v", stall, err)
					}
					time.Sleep(5 * time.Second)
				}
			})
		})
	}
}

func TestKeyOfAFailedCallThatCannotBeReleasedIsAnOutage(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		p.warmUp(t)
		w.leaveKey(t, p, "k", 1000)
		if err := p.NewLock("k").TryLock(t.Context()); err == nil || isContended(err) || !strings.Contains(err.Error(), "earlier attempt of this process") {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestRefusalAfterALostCommandTakesOneRoundTrip(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		const roundTrip = 60 * time.Millisecond
		p := w.instance(t, redlock.Config{Attempts: 1})
		p.warmUp(t)
		must.Succeed(t, w.instance(t, redlock.Config{}).NewLock("k").TryLock(t.Context()))
		synctest.Wait() // The holder must get its last node too: a grant there would have to be undone.
		refusalTime := func() time.Duration {
			p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, roundTrip) })
			begin := time.Now()
			if err := p.NewLock("k").TryLock(t.Context()); !isContended(err) {
				t.Errorf("the error is %v", err)
			}
			return time.Since(begin)
		}
		refusalTime() // The first refusal checks the type of the key.
		before := refusalTime()
		p.each((*bubble.Link).Silence)
		wantIs(t, p.NewLock("k").TryLock(t.Context()), redlock.ErrNotAcquired)
		p.each((*bubble.Link).Mend)
		for range 5 { // The Manager connects again.
			time.Sleep(time.Second)
			_ = p.NewLock("k").TryLock(t.Context())
		}
		// A call may still have to open a connection: to any node, and in either pool of a newer go-redis.
		after := refusalTime()
		for range 2 * len(w) {
			after = min(after, refusalTime())
		}
		if after > before+roundTrip/2 {
			t.Errorf("a refusal takes %v, and took %v before", after, before)
		}
	})
}

// Each of three processes is near to another node, so their attempts split the vote.
func TestSplitVoteAfterAFaultIsResolvedAsAnyOther(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		var processes []*instance
		for near := range w {
			p := w.instance(t, redlock.Config{Attempts: 1})
			p.warmUp(t)
			p.each((*bubble.Link).Silence)
			wantIs(t, p.NewLock("k").TryLock(t.Context()), redlock.ErrNotAcquired)
			p.each(func(l *bubble.Link) { l.Mend(); l.Delay(bubble.Both, time.Millisecond) })
			p.links[near].Delay(bubble.Both, 0)
			processes = append(processes, p)
		}
		for range 5 {
			time.Sleep(2 * time.Second)
			var calls sync.WaitGroup
			for _, p := range processes {
				calls.Go(func() {
					l := p.NewLock("k")
					if err := l.TryLock(t.Context()); err == nil {
						time.Sleep(time.Second)
						mustRelease(t, l)
					} else if quorumError(t, err).NodeErrors != nil {
						t.Errorf("the error is %v", err)
					}
				})
			}
			calls.Wait()
		}
	})
}

func TestKeyOfAFailedCallDoesNotRefuseTheNextCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		us, them := w.instance(t, redlock.Config{Attempts: 1}), w.instance(t, redlock.Config{Attempts: 1})
		us.warmUp(t)
		l := us.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		w.answerReleases("k", 3)
		wantIs(t, l.Unlock(t.Context()), redlock.ErrLockLost)
		if err := them.NewLock("k").TryLock(t.Context()); !isContended(err) {
			t.Fatalf("another process gets %v", err)
		}
		us.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, time.Millisecond) })
		must.Succeed(t, l.TryLock(t.Context()))
		mustRelease(t, l)
	})
}
