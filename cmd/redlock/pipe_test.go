//go:build linux || darwin

package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// startIntoPipe starts redlock as in "redlock 2>&1 | head". The pipe takes the few lines of a test until it is closed.
func startIntoPipe(t *testing.T, args ...string) (c *child, closePipe func()) {
	t.Helper()
	r, w, err := os.Pipe()
	must.Succeed(t, err)
	t.Cleanup(func() { _ = r.Close() })
	defer w.Close()
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), role+"=redlock"), w, w
	c = &child{t: t}
	c.Process, err = process.Start(cmd)
	must.Succeed(t, err)
	t.Cleanup(c.Kill)
	return c, func() { must.Succeed(t, r.Close()) }
}

func isLed(t *testing.T, name, addr string) bool {
	t.Helper()
	_, status, _ := runLine(t, "status", name, "--redis", addr, "-o", "json")
	return strings.Contains(status, `"leftSeconds"`)
}

// provokeLog makes the leader log a line. The request may fail, because an earlier line may have ended the leader.
func provokeLog(t *testing.T, name, addr string) {
	t.Helper()
	runLine(t, "step-down", name, "--redis", addr)
}

func wantReleased(t *testing.T, c *child, code int, name, addr string) {
	t.Helper()
	if got := c.code(); got != code {
		t.Errorf("exit code %d, want %d", got, code)
	}
	if isLed(t, name, addr) {
		t.Error("the lease is still held")
	}
}

func TestJobOutlivesItsLog(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	c, closePipe := startIntoPipe(t, "run", name, "--redis", addr, "--once", "--log-level", "debug", "--", "sh", "-c", "sleep 0.3; exit 7")
	closePipe()
	wantReleased(t, c, 7, name, addr)
}

func TestSidecarReleasesTheLeaseWhenItsLogIsClosed(t *testing.T) {
	t.Parallel()
	addr, name := redistest.Single(t), redistest.Key(t)
	c, closePipe := startIntoPipe(t, "sidecar", name, "--redis", addr, "--listen", "127.0.0.1:0", "--done-timeout", "100ms")
	c.await("its term", func() bool { return isLed(t, name, addr) })
	closePipe()
	provokeLog(t, name, addr)
	wantReleased(t, c, 141, name, addr)
}

func TestCommandsThatOnlyPrintEndAtAClosedPipe(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	c, closePipe := startIntoPipe(t, "watch", name, "--redis", addr)
	closePipe()
	runCandidate(t, addr, "", name, "somebody")
	if c.code(); c.Err() == nil || !strings.Contains(c.Err().Error(), "broken pipe") {
		t.Errorf("it ended with %v", c.Err())
	}
}
