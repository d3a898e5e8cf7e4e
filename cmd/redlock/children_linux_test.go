//go:build long

package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// The proxy is a child of redlock, because the shell becomes redlock. It answers a signal to show that it lives.
func TestProxyBesideRedlockSurvivesALoss(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	const entrypoint = `sh -c 'trap "echo proxy lives; exit" USR1; echo "proxy $$"; while kill -0 $PPID; do sleep 0.01; done' & exec "$@"`
	c := startCommand(t, exec.Command("sh", "-c", entrypoint, "sh", os.Args[0], "run", "importer", "--redis", server.Addr(), "--",
		"sh", "-c", `echo "epoch $REDLOCK_EPOCH" >&2; exec sleep 600`))
	c.awaitOutput("\n")
	var proxy int
	_, err := fmt.Sscanf(c.stdout.String(), "proxy %d", &proxy)
	must.Succeed(t, err)
	c.awaitLog("epoch 1\n")
	must.Succeed(t, server.Client().Set(t.Context(), candidate.KeysOf("", "importer").Lease, "somebody", time.Hour).Err())
	c.awaitLog("lost=true")
	must.Succeed(t, syscall.Kill(proxy, syscall.SIGUSR1))
	c.awaitOutput("proxy lives")
}

func TestWarningNamesWhatAJobHasLeftRunning(t *testing.T) {
	t.Parallel()
	addr := redistest.Single(t)
	run := func(script string) *child {
		return start(t, "", "run", redistest.Key(t), "--redis", addr, "--once", "--", "sh", "-c", script)
	}
	careless := run(`sleep 600 & until [ "$(cat /proc/$!/comm)" = sleep ]; do :; done; echo $!`)
	code, warning := careless.code(), careless.stderr.String()
	named := fmt.Sprintf("left running: sleep (pid %s).", strings.TrimSpace(careless.stdout.String()))
	if code != 0 || strings.Count(warning, "\n") != 1 || !strings.Contains(warning, named) || !strings.Contains(warning, "with wait") {
		t.Errorf("exit code %d, stderr %q", code, warning)
	}
	mended := run(`(sleep 1.5; echo "work finished") & wait`)
	if code := mended.code(); code != 0 || mended.stdout.String() != "work finished\n" || mended.stderr.String() != "" {
		t.Errorf("with wait: exit code %d, stdout %q, stderr %q", code, mended.stdout.String(), mended.stderr.String())
	}
}

func TestRunThatReachesItsTimeLimitFailsAndIsNotRepeated(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"DiesAtSIGTERM":  `sleep 600`,
		"ExitsWith0":     `trap 'exit 0' TERM; ` + idle,
		"AsksForARepeat": `trap 'exit 75' TERM; ` + idle,
		"IgnoresSIGTERM": `trap '' TERM; sleep 600`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr, job := redistest.Single(t), redistest.Key(t)
			run := func(script string) *child {
				return start(t, "", "run", job, "--redis", addr, "--once", "--within", "1h", "--time-limit", "1s", "--grace", "200ms", "--", "sh", "-c", script)
			}
			first := run(script)
			first.await("its run", func() bool { return first.ended() || isLed(t, job, addr) })
			second := run("echo repeated")
			const failure = "the command ran longer than --time-limit 1s, and was ended\n"
			if code := first.code(); code != exit.TimeLimit || !strings.HasSuffix(first.stderr.String(), "redlock: "+failure) {
				t.Errorf("exit code %d, stderr %q", code, first.stderr.String())
			}
			if code := second.code(); code != 0 || second.stdout.String() != "" {
				t.Errorf("the second machine: exit code %d, stdout %q", code, second.stdout.String())
			}
			if status := succeed(t, "status", job, "--redis", addr); !strings.HasSuffix(status, "failed: "+failure) {
				t.Errorf("the status is\n%s", status)
			}
			if history := succeed(t, "history", job, "--redis", addr); !regexp.MustCompile(`RESULT\n1 .* exit code 124\n$`).MatchString(history) {
				t.Errorf("the history is\n%s", history)
			}
		})
	}
}
