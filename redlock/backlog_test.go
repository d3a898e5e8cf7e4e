package redlock_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestErrorSaysThatACommandWasNotSent(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		link := bubble.NewLink(w[0])
		c := link.Client(t, func(o *redis.Options) { o.PoolSize = 2 }) // one for leases
		m := manager(t, []redlock.Node{c}, redlock.Config{Attempts: 1})
		warm := m.NewLock("warm")
		must.Succeed(t, warm.TryLock(t.Context()))
		must.Succeed(t, warm.Unlock(t.Context()))
		link.Hold(bubble.ToServer)
		async(t, func() { _ = m.NewLock("a").TryLock(t.Context()) })
		time.Sleep(300 * time.Millisecond)
		if err := m.NewLock("b").TryLock(t.Context()); !strings.Contains(err.Error(), "not sent within 500ms") {
			t.Errorf("the error is: %v", err)
		}
		link.Release(bubble.ToServer)
		time.Sleep(time.Minute)
	})
}

// pausing is a context that pauses the goroutine which waits for it.
type pausing struct{ context.Context }

func (pausing) Done() <-chan struct{} { time.Sleep(time.Second); return nil }

func TestErrorSaysThatALeaseWasGrantedTooLate(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: 100 * time.Millisecond, OperationTimeout: 5 * time.Second, Attempts: 1})
		p.warmUp(t)
		p.links[0].Delay(bubble.Both, 60*time.Millisecond)
		if err := p.NewLock("k").TryLock(t.Context()); !strings.Contains(err.Error(), "did not answer within 97ms") {
			t.Errorf("the error is: %v", err)
		}
		time.Sleep(time.Second)
		p.links[0].Delay(bubble.Both, time.Millisecond)
		if err := p.NewLock("k").TryLock(pausing{context.Background()}); !strings.Contains(err.Error(), "too late") {
			t.Errorf("the error is: %v", err)
		}
		time.Sleep(10 * time.Second)
	})
}
