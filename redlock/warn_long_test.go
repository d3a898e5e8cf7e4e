//go:build long || !race

package redlock_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestWaitersWarnOfAnOutageOnceAMinute(t *testing.T) {
	const away = "Redis is unavailable, so a lock cannot be acquired"
	for name, c := range map[string]struct {
		hasLogger bool
		line      string
	}{
		"without a logger": {false, `level=WARN msg="redlock: ` + away},
		"with a logger":    {true, `level=INFO msg="` + away},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				log, cfg := defaultlog.Record(t), redlock.Config{}
				if c.hasLogger {
					cfg.Logger = logr.FromSlogHandler(slog.Default().Handler())
				}
				p := w.instance(t, cfg)
				p.each((*bubble.Link).Cut)
				first, second := startWaiter(t, p.NewLock("a")), startWaiter(t, p.NewLock("b"))
				time.Sleep(4 * time.Second)
				log.Want(0, "")
				time.Sleep(4 * time.Second)
				log.Want(1, c.line)
				time.Sleep(time.Minute)
				log.Want(2, c.line)
				p.each((*bubble.Link).Mend)
				awaitAcquired(t, first, 5*time.Second)
				awaitAcquired(t, second, 5*time.Second)
				log.Want(2, "")
			})
		})
	}
}

func TestContentionAndADeadMinorityLogNothing(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		log := defaultlog.Record(t)
		holder := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithAutoRenew(10*time.Second))
		must.Succeed(t, holder.TryLock(t.Context()))
		p := w.instance(t, redlock.Config{})
		p.links[0].Cut()
		_, _ = concurrently(10, func() error { return p.Do(t.Context(), "k", doNothing, redlock.WithMaxWait(time.Minute)) })
		mustRelease(t, holder)
		errs, _ := concurrently(60, func() error {
			return p.Do(t.Context(), "k", func(context.Context) error {
				time.Sleep(time.Second)
				return nil
			})
		})
		for _, err := range errs {
			must.Succeed(t, err)
		}
		log.Want(0, "")
		p.links[0].Mend()
		time.Sleep(5 * time.Second)
	})
}
