//go:build long && (linux || darwin)

package main

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestRunWorksOnEveryKindOfRedis(t *testing.T) {
	sentinel := redistest.StartSentinel(t)
	var sentinels []string
	for _, s := range sentinel.Sentinels() {
		sentinels = append(sentinels, s.Addr())
	}
	for name, redis := range map[string]string{
		"Sentinel": "redis-sentinel://" + strings.Join(sentinels, ",") + "?master_name=" + sentinel.Name(),
		"Cluster":  "redis-cluster://" + strings.Join(redistest.StartCluster(t).Addrs(), ","),
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, "", "run", "job", "--redis", redis, "--once", "--", "sh", "-c", "echo epoch $REDLOCK_EPOCH")
			if code := c.code(); code != 0 || c.stdout.String() != "epoch 1\n" {
				t.Errorf("exit code %d, stdout %q, stderr %q", code, c.stdout.String(), c.stderr.String())
			}
			if list := succeed(t, "status", "--redis", redis); !strings.Contains(list, "succeeded\n") {
				t.Errorf("afterwards the list is\n%s", list)
			}
			code, report, _ := runLine(t, "doctor", "job", "--redis", redis, "--timeout", "1m", "--samples", "3")
			if code != exit.Failure || !strings.Contains(report, "appendonly") { // which these servers do without
				t.Errorf("exit code of doctor: %d\n%s", code, report)
			}
		})
	}
}

func TestExitCodesOfRun(t *testing.T) {
	addr := redistest.Single(t)
	led := redistest.Key(t)
	runCandidate(t, addr, "", led, "somebody")
	gone := redistest.Start(t)
	gone.Kill()
	for _, c := range []struct {
		args   string
		code   int
		stderr string
	}{
		{"run NAME --once -- true", 0, ""},
		{"run NAME --once -- sh -c exit\t3", 3, ""},
		{"run NAME --once -- sh -c kill\t-9\t$$", 128 + 9, ""},
		{"run NAME --once -- /", 126, "is a directory"},
		{"run NAME --once -- nonexistent-command", 127, "nonexistent-command"},
		{"run " + led + " --no-wait -- true", exit.NotAcquired, "somebody leads " + led},
		{"run NAME --redis " + gone.Addr() + " --once --wait 10ms -- true", exit.Unreachable, gone.Addr()},
		{"run NAME true", exit.Usage, "redlock run NAME -- COMMAND"},
		{"run NAME --", exit.Usage, "redlock run NAME -- COMMAND"},
		{"run NAME --lease-duration 1ms -- true", exit.Usage, "--lease-duration is 1ms"},
		{"run NAME --within -1s -- true", exit.Usage, "--within is -1s"},
		{"run NAME --once --within 721h -- true", exit.Usage, "--within is 721h0m0s: it must be at most 720h0m0s"},
		{"run NAME --grace -1s -- true", exit.Usage, "--grace is -1s"},
		{"run NAME --once --time-limit 1h -- true", 0, ""},
		{"run NAME --no-wait --time-limit 10ms -- sleep 600", exit.TimeLimit, "--time-limit 10ms"},
		{"run NAME --once --time-limit -1s -- true", exit.Usage, "--time-limit is -1s"},
		{"run NAME --time-limit 1h -- true", exit.Usage, "--time-limit is 1h0m0s: it needs --once"},
	} {
		args := strings.Fields(strings.ReplaceAll(c.args, "\t", "\x00"))
		for i := range args {
			args[i] = strings.ReplaceAll(strings.ReplaceAll(args[i], "\x00", " "), "NAME", redistest.Key(t))
		}
		if !slices.Contains(args, "--redis") {
			args = slices.Insert(args, 2, "--redis", addr)
		}
		p := start(t, "", args...)
		if code := p.code(); code != c.code || !strings.Contains(p.stderr.String(), c.stderr) || strings.Count(p.stderr.String(), "\n") > 1 {
			t.Errorf("%s: exit code %d, want %d; stderr %q", c.args, code, c.code, p.stderr.String())
		}
	}
}

// TestRunEndsWithACommandThatHandlesASignal closes a terminal, as far as a shell can tell, and stops a container of nginx.
func TestRunEndsWithACommandThatHandlesASignal(t *testing.T) {
	for sig, want := range map[syscall.Signal]int{syscall.SIGHUP: 129, syscall.SIGQUIT: 0} {
		c := start(t, "", "run", redistest.Key(t), "--redis", redistest.Single(t), "--",
			"sh", "-c", `trap 'exit 129' HUP; trap 'exit 0' QUIT; echo "epoch $REDLOCK_EPOCH"; while :; do sleep 0.01; done`)
		c.awaitOutput("epoch 1")
		must.Succeed(t, c.Signal(sig))
		if code := c.code(); code != want || c.stdout.String() != "epoch 1\n" {
			t.Errorf("after %v: exit code %d, stdout %q", sig, code, c.stdout.String())
		}
	}
}

// TestRunEndsWhatTheCommandLeavesBehind holds the lease until then.
func TestRunEndsWhatTheCommandLeavesBehind(t *testing.T) {
	addr, name, file := redistest.Single(t), redistest.Key(t), filepath.Join(t.TempDir(), "lock")
	args := append([]string{"run", name, "--redis", addr, "--once", "--within", "0", "--grace", "100ms", "--"}, stubbornCommand(file, "leave")...)
	for range 2 {
		c := start(t, "", args...)
		if code := c.code(); code != 0 || strings.Contains(c.stdout.String(), "overlap") {
			t.Errorf("exit code %d, stdout %q, stderr %q", code, c.stdout.String(), c.stderr.String())
		}
	}
}

func TestStepDownEndsAStubbornCommandAfterTheGrace(t *testing.T) {
	t.Parallel()
	addr, name := redistest.Single(t), redistest.Key(t)
	args := []string{"run", name, "--redis", addr, "--identity", "stubborn", "--once", "--grace", "100ms", "--"}
	c := start(t, "", append(args, stubbornCommand(filepath.Join(t.TempDir(), "lock"), "stay")...)...)
	c.awaitOutput("leading")
	if out := succeed(t, "step-down", name, "--redis", addr); !strings.HasPrefix(out, "stubborn has stepped down") {
		t.Errorf("%q", out)
	}
	if code := c.code(); code != 128+int(syscall.SIGKILL) {
		t.Errorf("exit code %d", code)
	}
}

// TestRunWithNoWaitReportsItsLoss has somebody else take the lease. The next leader is observed before the command has ended.
func TestRunWithNoWaitReportsItsLoss(t *testing.T) {
	server, name := redistest.Start(t), redistest.Key(t)
	c := start(t, "", "run", name, "--no-wait", "--redis", server.Addr(), "--lease-duration", "8s", "--", "sh", "-c", "echo ready; sleep 600")
	c.awaitOutput("ready")
	must.Succeed(t, server.Client().Set(t.Context(), "{/"+name+"}:lease", "somebody", time.Minute).Err())
	if code := c.code(); code != exit.Lost {
		t.Errorf("exit code %d, want %d: %s", code, exit.Lost, c.stderr.String())
	}
}

func TestRunCampaignsAgainWhenTheCommandHasEnded(t *testing.T) {
	addr := redistest.Single(t)
	c := start(t, "", "run", redistest.Key(t), "--redis", addr, "--lease-duration", "8s", "--",
		"sh", "-c", `trap 'echo asked; exit 5' TERM; echo "epoch $REDLOCK_EPOCH"; [ "$REDLOCK_EPOCH" = 1 ] || while :; do sleep 0.01; done`)
	c.awaitOutput("epoch 2")
	if err := c.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := c.code(); code != 5 || c.stdout.String() != "epoch 1\nepoch 2\nasked\n" {
		t.Errorf("after SIGTERM: exit code %d, stdout %q, stderr %q", code, c.stdout.String(), c.stderr.String())
	}
}
