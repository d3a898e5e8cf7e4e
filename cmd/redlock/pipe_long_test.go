//go:build long && (linux || darwin)

package main

import (
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestRunReleasesTheLeaseWhenItsPipeIsClosed(t *testing.T) {
	for name, flag := range map[string]string{"Log": "--log-level=info", "NoLog": "--log-level=error", "Once": "--once"} {
		t.Run(name, func(t *testing.T) {
			addr, name := redistest.Single(t), redistest.Key(t)
			c, closePipe := startIntoPipe(t, "run", name, "--redis", addr, flag, "--", "yes")
			c.await("its term", func() bool { return isLed(t, name, addr) })
			closePipe()
			wantReleased(t, c, 141, name, addr) // yes has died of SIGPIPE
		})
	}
}
