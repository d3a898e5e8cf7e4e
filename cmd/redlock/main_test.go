package main

import (
	"bytes"
	"context"
	"flag"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/runner"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// role has the test binary be something else than a test.
const role = "TEST_ROLE_OF_REDLOCK"

func TestMain(m *testing.M) {
	redistest.DisableDNS()
	if runner.RunWatchdog() {
		return
	}
	switch os.Getenv(role) {
	case "redlock":
		main()
	case "stubborn":
		stubborn()
	}
	if signal.Ignored(syscall.SIGHUP) { // under nohup: the commands that tests start must not inherit that
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	_ = os.Setenv("REDLOCK_TIMEOUT", "2s") // A busy machine can miss the default. Tests with a silent node wait this long.
	flag.Parse()
	// Parallel tests mostly wait for the end of a lease.
	_ = flag.Set("test.parallel", "6")
	dialing := goleak.IgnoreAnyFunction("github.com/redis/go-redis/v9/internal/pool.(*ConnPool).tryDial") // ends within a second
	goleak.VerifyTestMain(m, dialing)
}

// unsetTimeout removes the REDLOCK_TIMEOUT of TestMain until the test ends.
func unsetTimeout(t *testing.T) {
	t.Setenv("REDLOCK_TIMEOUT", "")
	must.Succeed(t, os.Unsetenv("REDLOCK_TIMEOUT"))
}

// runLine runs a command line to its end.
func runLine(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	var out, errs bytes.Buffer
	code = execute(ctx, nil, args, &out, &errs)
	return code, out.String(), errs.String()
}

// wantFailure checks that a command line ends with a code and one line on standard error that contains all of texts.
func wantFailure(t *testing.T, args []string, code int, texts ...string) {
	t.Helper()
	got, stdout, stderr := runLine(t, args...)
	if got != code || stdout != "" || strings.Count(stderr, "\n") != 1 || !strings.HasPrefix(stderr, "redlock: ") {
		t.Errorf("%q: exit code %d, want %d; stdout %q, stderr %q", args, got, code, stdout, stderr)
	}
	if strings.HasPrefix(stderr, "redlock: redlock: ") {
		t.Errorf("%q: the error repeats its prefix: %q", args, stderr)
	}
	for _, text := range texts {
		if !strings.Contains(stderr, text) {
			t.Errorf("%q: the error is %q, without %q", args, stderr, text)
		}
	}
}

func write(t *testing.T, text string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestWrongCommandLinesAreRefusedInOneLine(t *testing.T) {
	for _, c := range []struct {
		args string
		text string
	}{
		{"wacht x", `unknown command "wacht"`},
		{"--nope", "unknown flag: --nope"},
		{"watch", "accepts 1 arg(s), received 0"},
		{"watch x --timeout soon", `"soon"`},
		{"watch a{b", `Name is "a{b"`},
		{"watch x -n a/b", `Namespace is "a/b"`},
		{"watch x -o xml", `--output is "xml"`},
		{"watch x --log-level loud", `--log-level is "loud"`},
		{"watch x --log-format xml", `--log-format is "xml"`},
		{"watch x --redis a --redis b", "odd number"},
		{"watch x --redis a --redis a --embedded", "exclude each other"},
		{"watch x --redis http://a", `"http://"`},
		{"watch x --redis=", `--redis is ""`},
		{"watch x --redis a --redis b --redis=", `--redis is ""`},
		{"watch x --user ann", "REDLOCK_PASSWORD"},
		{"run x --within 5m -- true", "--within is 5m0s: it needs --once"},
		{"watch x --config /nonexistent", "/nonexistent"},
		{"watch x --ca /nonexistent", "/nonexistent"},
		{"watch x --cert /nonexistent", "--key"},
		{"watch x --password-file /nonexistent", "/nonexistent"},
	} {
		wantFailure(t, strings.Fields(c.args), exit.Usage, c.text)
	}
}

func TestUnreachableRedisIsNamed(t *testing.T) {
	s := redistest.Start(t)
	s.Kill()
	wantFailure(t, []string{"watch", "x", "--redis", s.Addr()}, exit.Unreachable, "cannot use Redis", s.Addr())
}

func TestPasswordOnTheCommandLineIsRefused(t *testing.T) {
	args := []string{"watch", "x", "--redis", "redis://ann:tulip@localhost"}
	wantFailure(t, args, exit.Usage, "REDLOCK_PASSWORD", "--password-file")
	if _, _, stderr := runLine(t, args...); strings.Contains(stderr, "tulip") {
		t.Errorf("it repeats the password: %s", stderr)
	}
}
