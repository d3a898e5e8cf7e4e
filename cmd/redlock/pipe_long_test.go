//go:build long && (linux || darwin)

package main

import (
	"os"
	"path/filepath"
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

func exists(file string) func() bool {
	return func() bool {
		_, err := os.Stat(file)
		return err == nil
	}
}

func TestRunStopsItsCommandInOrderWhenItsLogIsClosed(t *testing.T) {
	t.Parallel()
	addr, name, file := redistest.Single(t), redistest.Key(t), filepath.Join(t.TempDir(), "command")
	c, closePipe := startIntoPipe(t, "run", name, "--redis", addr, "--log-level", "debug", "--", "sh", "-c",
		`exec 2>/dev/null; trap 'sleep 0.2; touch "$0.stopped"; exit 0' TERM; touch "$0"; while :; do sleep 0.05; done`, file)
	c.await("its command", exists(file))
	closePipe()
	provokeLog(t, name, addr)
	wantReleased(t, c, 141, name, addr)
	if !exists(file + ".stopped")() {
		t.Error("the command could not finish its work")
	}
}
