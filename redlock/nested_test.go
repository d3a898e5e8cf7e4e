package redlock_test

import (
	"context"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

type spanKey struct{}

func TestDoInsideDoForTheSameKeyFailsAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p, begin := w.instance(t, redlock.Config{}), time.Now()
		again := func(ctx context.Context) error { return p.Do(ctx, "k", doNothing) }
		for name, inner := range map[string]func(context.Context) error{
			"Do":                  again,
			"Lock":                p.NewLock("k").Lock,
			"with a value":        func(ctx context.Context) error { return again(context.WithValue(ctx, spanKey{}, 1)) },
			"inside another lock": func(ctx context.Context) error { return p.Do(ctx, "other", again) },
		} {
			t.Log(name)
			wantIs(t, p.Do(t.Context(), "k", inner), redlock.ErrAlreadyHeld)
		}
		if took := time.Since(begin); took > 10*time.Millisecond {
			t.Errorf("the calls took %v", took)
		}
		w.wantFree(t, "k")
	})
}

func TestDoInsideDoWorksForAnotherKeyOrRedis(t *testing.T) {
	inVirtualTimeOn(t, 2, func(t *testing.T, w world) {
		p, other := w[:1].instance(t, redlock.Config{}), w[1:].instance(t, redlock.Config{})
		must.Succeed(t, p.Do(t.Context(), "k", func(ctx context.Context) error {
			must.Succeed(t, p.Do(ctx, "other", doNothing))
			return other.Do(ctx, "k", doNothing)
		}))
	})
}

func TestDetachedGoroutineWaitsForTheOuterDo(t *testing.T) {
	for name, detach := range map[string]func(context.Context) (context.Context, context.CancelFunc){
		"without a deadline": func(ctx context.Context) (context.Context, context.CancelFunc) {
			return context.WithoutCancel(ctx), func() {}
		},
		"with its own deadline": func(ctx context.Context) (context.Context, context.CancelFunc) {
			return context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				log, p, later := defaultlog.Record(t), w.instance(t, redlock.Config{}), make(chan error)
				must.Succeed(t, p.Do(t.Context(), "k", func(ctx context.Context) error {
					go func() {
						detached, cancel := detach(ctx)
						defer cancel()
						later <- p.Do(detached, "k", doNothing)
					}()
					time.Sleep(5 * time.Second)
					return nil
				}))
				must.Succeed(t, <-later)
				log.Want(0, "")
			})
		})
	}
}

func TestDoThatMayBeInsideDoWarns(t *testing.T) {
	for name, parent := range map[string]func(context.Context) context.Context{
		"a cancellation of its own": func(ctx context.Context) context.Context { return ctx },
		"another context":           func(context.Context) context.Context { return context.Background() },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				log, p := defaultlog.Record(t), w.instance(t, redlock.Config{})
				wantIs(t, p.Do(t.Context(), "k", func(ctx context.Context) error {
					inner, cancel := context.WithTimeout(parent(ctx), 31*time.Second)
					defer cancel()
					return p.Do(inner, "k", doNothing)
				}), context.DeadlineExceeded)
				log.Want(1, "if it was called inside that Do")
			})
		})
	}
}
