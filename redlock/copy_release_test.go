package redlock_test

import (
	"testing"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/hook"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// With OrLease, a leader waits only 150ms for Redis before it exits.
func TestNewServerReleasesACopyBeforeItsFirstReply(t *testing.T) {
	leases := hook.Registered[*redlock.Lock, *redlock.Witness, redlock.Holder]()
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithLockDelay(p.NewWitness("k", "", logr.Logger{})))
		request := wire.Request{IsSecondary: true, Copy: &wire.CopyRequest{Began: time.Now()}}
		_, err := leases.Acquire(t.Context(), l, l.TryLock, request)
		must.Succeed(t, err)
		time.Sleep(time.Second)

		p.answerAfter(200 * time.Millisecond)
		released := make(chan error, 1)
		go func() { released <- leases.Release(t.Context(), l, "", wire.Ending{}) }()
		time.Sleep(150 * time.Millisecond)
		if n := w.holding("k"); n > 0 {
			t.Errorf("%d servers have the copy when the process exits", n)
		}
		must.Succeed(t, <-released)
	})
}
