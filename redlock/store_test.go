package redlock_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestLoadReturnsWhatTheLastHolderStored(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		ctx, p := t.Context(), w.instance(t, redlock.Config{})
		lock := p.NewLock("lease", redlock.WithQuorumFencing("fence"))
		must.Succeed(t, lock.Lock(ctx))
		must.Succeed(t, lock.Store(ctx, "value", "first", time.Hour))
		synctest.Wait()
		p.links[0].Cut()
		must.Succeed(t, lock.Store(ctx, "value", "second", 0))
		p.links[0].Mend()
		for _, server := range w {
			server.Del("lease")
		}
		if err := lock.Store(ctx, "value", "without the lease", 0); !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("Store without the lease: %v", err)
		}
		p.links[1].Cut()
		if value, ttl, err := p.Load(ctx, "value"); value != "second" || ttl.Round(time.Minute) != time.Hour || err != nil {
			t.Errorf("Load returns %q, %v, %v", value, ttl, err)
		}
	})
}
