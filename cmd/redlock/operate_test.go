//go:build linux || darwin

package main

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestRunHandsOverWhenItsHealthURLFailsAndBackOnRequest(t *testing.T) {
	t.Parallel()
	var code, answered atomic.Int32
	code.Store(http.StatusOK)
	probe := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answered.Store(code.Load())
		w.WriteHeader(int(answered.Load()))
	}))
	defer probe.Close()
	redis, file := "--redis="+redistest.Start(t).Addr(), filepath.Join(t.TempDir(), "lock")
	run := func(flags ...string) *child {
		return start(t, "", slices.Concat([]string{"run", "job", redis, "--lease-duration=8s", "--grace=100ms"}, flags, []string{"--"}, stubbornCommand(file, "stay"))...)
	}
	a := run("--identity=a_1", "--health-url", probe.URL)
	a.awaitOutput("leading under epoch 1\n")
	b := run("--identity=b")
	code.Store(http.StatusInternalServerError)
	b.awaitOutput("leading under epoch 2\n")
	if code, _, stderr := runLine(t, "step-down", "job", redis, "--to=a"); code != exit.Failure || !strings.Contains(stderr, "any candidate could lead") {
		t.Errorf("a handover to an unhealthy candidate: exit code %d: %s", code, stderr)
	}
	code.Store(http.StatusOK)
	a.await("a health check that passes", func() bool { return answered.Load() == http.StatusOK })
	if out := succeed(t, "step-down", "job", redis, "--to=a"); out != "b has stepped down; a_1 leads, epoch 4\n" {
		t.Error(out)
	}
	if terms := succeed(t, "history", "job", redis); !strings.Contains(terms, " unhealthy\n2 ") || strings.Contains(a.stdout.String()+b.stdout.String(), "overlap") {
		t.Error(terms, a.stdout.String(), b.stdout.String())
	}
}

func TestNamesThatWouldElectASecondLeaderAreRefusedOrWarnedOf(t *testing.T) {
	for args, want := range map[string]string{
		"job -n --once": "--no-wait", "job -n": "--no-wait", "job --identity --once": `--identity is "--once"`, "job\u200b": `NAME is "job\u200b"`,
	} {
		wantFailure(t, strings.Fields("run --embedded "+args+" -- true"), exit.Usage, want)
	}
	if code, _, stderr := runLine(t, "run", "prod/job", "--embedded", "--once", "--", "true"); code != 0 || !strings.Contains(stderr, "WARN") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	for _, namespace := range []string{"prod ", "prod\r", "prod\n", `"prod"`} {
		t.Setenv("REDLOCK_NAMESPACE", namespace)
		wantFailure(t, strings.Fields("run job --embedded -- true"), exit.Usage, "REDLOCK_NAMESPACE is "+strconv.Quote(namespace))
	}
}
