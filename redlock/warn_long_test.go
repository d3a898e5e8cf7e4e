//go:build long || !race

package redlock_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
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
