//go:build linux || darwin

package main

import (
	"regexp"
	"syscall"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestHistoryShowsTheExitCodeOfACommandThatEndsByItself(t *testing.T) {
	t.Parallel()
	redis := "--redis=" + redistest.Start(t).Addr()
	start(t, "", "run", "service", redis, "--identity=web-1", "--", "sh", "-c", "exit 7")
	awaitMatch(t, `^EPOCH +LEADER .*\n1 +web-1 .* exit code 7\n`, func() string { return succeed(t, "history", "service", redis) })
}

func TestHistoryKeepsTheReasonOfACommandThatWasToldToStop(t *testing.T) {
	t.Parallel()
	redis := "--redis=" + redistest.Start(t).Addr()
	const script = `trap 'exit 7' TERM; echo ready; while :; do sleep 0.05; done`
	for _, name := range []string{"asked", "signalled"} {
		c := start(t, "", "run", name, redis, "--once", "--lease-duration=5s", "--", "sh", "-c", script)
		c.awaitOutput("ready")
		want := ` released\n$`
		if name == "asked" {
			want = ` stepped down\n$`
			succeed(t, "step-down", name, redis)
		} else {
			must.Succeed(t, c.Signal(syscall.SIGTERM))
		}
		code := c.code()
		if out := succeed(t, "history", name, redis); code != 7 || !regexp.MustCompile(runsHeader+`1 .*`+want).MatchString(out) {
			t.Errorf("%s: exit code %d:\n%s", name, code, out)
		}
	}
}
