package redlock_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// splitContenders returns a contender for each node, whose SET arrives there first.
func (w world) splitContenders(t *testing.T, opts ...redlock.LockOption) (contenders []*redlock.Lock) {
	for i := range w {
		p := w.instance(t, redlock.Config{})
		must.Succeed(t, p.NewLock("warm").Lock(t.Context())) // opens connections
		time.Sleep(time.Minute)
		for j, link := range p.links {
			if i != j {
				link.Delay(bubble.Both, 2*time.Millisecond)
			}
		}
		contenders = append(contenders, p.NewLock("k", opts...))
	}
	return contenders
}

// One node refuses connections, and each of two contenders gets one of the others.
func TestContendersSplitTheNodesThatWork(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		var contenders []*redlock.Lock
		for i := range 2 {
			p := w.instance(t, redlock.Config{})
			must.Succeed(t, p.NewLock("warm").Lock(t.Context())) // opens connections
			time.Sleep(time.Minute)
			p.links[i].Delay(bubble.Both, 2*time.Millisecond)
			p.links[2].Cut()
			_, _, _ = p.Holder(t.Context(), "k") // notices it
			contenders = append(contenders, p.NewLock("k", redlock.WithAttempts(1)))
		}
		time.Sleep(time.Minute)
		results := make(chan error, len(contenders))
		for _, l := range contenders {
			async(t, func() { results <- l.TryLock(t.Context()) })
		}
		if first, second := <-results, <-results; (first == nil) == (second == nil) {
			t.Errorf("they got %v and %v", first, second)
		}
	})
}

// The context ends during the second attempt. The error still says why the first one failed.
func TestErrorOfAnInterruptedAttemptHasTheLastFailure(t *testing.T) {
	for name, acquire := range map[string]func(*redlock.Lock, context.Context) error{"TryLock": (*redlock.Lock).TryLock, "Lock": (*redlock.Lock).Lock} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{OperationTimeout: time.Second, RetryDelay: time.Millisecond})
				p.each((*bubble.Link).Silence)
				ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
				defer cancel()
				err := acquire(p.NewLock("k"), ctx)
				if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, redlock.ErrNotAcquired) {
					t.Errorf("error is %v", err)
				}
			})
		})
	}
}
