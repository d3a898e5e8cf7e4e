//go:build linux || darwin

package main

import (
	"bufio"
	"encoding/json"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// startSidecar starts a sidecar process that leads, and returns its stream of events.
func startSidecar(t *testing.T, name, redis string) (c *child, events *bufio.Scanner, closeStream func()) {
	t.Helper()
	c = start(t, "", "sidecar", name, "--redis", redis, "--listen", "127.0.0.1:0", "--log-format", "json", "--done-timeout", "1h")
	var serving struct{ Address string }
	c.await("its address", func() bool {
		for text := range strings.Lines(c.stderr.String()) {
			_ = json.Unmarshal([]byte(text), &serving)
		}
		return serving.Address != ""
	})
	resp, err := http.Get("http://" + serving.Address + "/events")
	if err != nil {
		t.Fatal(err)
	}
	closeStream = func() {
		_ = resp.Body.Close()
		http.DefaultClient.CloseIdleConnections()
	}
	t.Cleanup(closeStream)
	events = bufio.NewScanner(resp.Body)
	awaitEvent(t, events, "leading")
	return c, events, closeStream
}

func awaitEvent(t *testing.T, events *bufio.Scanner, state string) {
	t.Helper()
	for events.Scan() {
		if events.Text() == "event: "+state {
			return
		}
	}
	t.Fatalf("the stream ended before the event %q", state)
}

func TestSidecarThatWaitsForItsWorkEndsAtTheSecondSignal(t *testing.T) {
	for _, first := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		c, events, _ := startSidecar(t, strings.ToLower(redistest.Key(t)), redistest.Single(t))
		must.Succeed(t, c.Signal(first))
		awaitEvent(t, events, "stopping")
		go func() {
			for c.Signal(syscall.SIGTERM) == nil { // again, because at first it may not have restored the default of the signals
				time.Sleep(100 * time.Millisecond)
			}
		}()
		if code := c.code(); code != -1 { // -1: ended by the signal
			t.Errorf("exit code %d", code)
		}
	}
}

// A closed SSH session sends SIGHUP.
func TestSidecarReleasesTheLeaseAtAHangUp(t *testing.T) {
	name, redis := strings.ToLower(redistest.Key(t)), redistest.Single(t)
	c, events, closeStream := startSidecar(t, name, redis)
	must.Succeed(t, c.Signal(syscall.SIGHUP))
	awaitEvent(t, events, "stopping")
	closeStream()
	if code := c.code(); code != 0 {
		t.Errorf("exit code %d: %s", code, c.stderr.String())
	}
	if status := succeed(t, "status", name, "--redis", redis, "-o", "json"); !strings.Contains(status, `"identity": ""`) {
		t.Errorf("afterwards the status is %s", status)
	}
}
