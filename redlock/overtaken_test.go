package redlock_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// slowScripts delays each script on its way to the server, by the next of its durations.
type slowScripts struct {
	redlock.Node
	delays chan time.Duration
}

func (n slowScripts) Eval(ctx context.Context, script string, keys []string, args ...any) *redis.Cmd {
	select {
	case d := <-n.delays:
		time.Sleep(d)
	default:
	}
	return n.Node.Eval(ctx, script, keys, args...)
}

func TestCallThatItsOwnUnlockOvertakesIsNoLoss(t *testing.T) {
	for name, call := range map[string]func(context.Context, *redlock.Lock) error{
		"SetMetadata": func(ctx context.Context, l *redlock.Lock) error { return l.SetMetadata(ctx, "m") },
		"Store":       func(ctx context.Context, l *redlock.Lock) error { return l.Store(ctx, "other", "v", 0) },
		"Supersede":   func(ctx context.Context, l *redlock.Lock) error { return l.Supersede(ctx, 9) },
		"Extend":      func(ctx context.Context, l *redlock.Lock) error { return l.Extend(ctx, time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
				delays := make(chan time.Duration, 1)
				p := w.instance(t, redlock.Config{}, func(c *redis.Client) redlock.Node { return slowScripts{c, delays} })
				l := p.NewLock("k", redlock.WithQuorumFencing("counter"))
				must.Succeed(t, l.TryLock(t.Context()))

				delays <- 300 * time.Millisecond
				result := make(chan error)
				go func() { result <- call(t.Context(), l) }()
				synctest.Wait()
				must.Succeed(t, l.Unlock(t.Context()))
				if err := <-result; !errors.Is(err, redlock.ErrNotHeld) || errors.Is(err, redlock.ErrLockLost) {
					t.Errorf("it returns %v", err)
				}
			})
		})
	}
}
