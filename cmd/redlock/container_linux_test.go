//go:build container

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// container is a PID namespace. All its processes end with the test.
type container struct {
	*child
	first int // first is the ID of its first process, as the test sees it.
}

// startContainer starts a command line as the first process of a container. terminal may be nil.
func startContainer(t *testing.T, terminal *os.File, line ...string) container {
	t.Helper()
	args := []string{"--pid", "--fork", "--kill-child", "--mount-proc", "setsid"}
	if os.Geteuid() != 0 {
		args = slices.Insert(args, 0, "--map-root-user")
	}
	if terminal != nil {
		args = append(args, "--ctty")
	}
	cmd := exec.Command("unshare", append(args, line...)...)
	if terminal != nil {
		cmd.Stdin = terminal
	}
	c := container{child: startCommand(t, cmd)}
	c.await("the first process of a PID namespace", func() bool {
		for pid := range childrenOf(c.Pid()) {
			c.first = pid
		}
		return c.first != 0
	})
	return c
}

// childrenOf returns the states of the children of a process by their IDs. Z is a zombie.
func childrenOf(parent int) map[int]string {
	children := make(map[int]string)
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		stat, _ := os.ReadFile(file)
		fields := strings.Fields(string(stat)[strings.LastIndex(string(stat), ")")+1:])
		if len(fields) > 1 && fields[1] == strconv.Itoa(parent) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			children[pid] = fields[0]
		}
	}
	return children
}

// probe enters the container as a kubelet does, and leaves orphans that run until they are killed.
func (c container) probe(count int) (orphans []int) {
	c.t.Helper()
	args := []string{"--target", strconv.Itoa(c.first), "--pid"}
	if os.Geteuid() != 0 {
		args = append(args, "--user", "--preserve-credentials")
	}
	before := childrenOf(c.first)
	for range count {
		must.Succeed(c.t, exec.Command("nsenter", append(args, "sh", "-c", "sleep 600 &")...).Run())
	}
	for pid := range childrenOf(c.first) {
		if before[pid] == "" {
			orphans = append(orphans, pid)
		}
	}
	if len(orphans) != count {
		c.t.Fatalf("%d probes have left the orphans %v", count, orphans)
	}
	return orphans
}

func redlockLine(t *testing.T, addr, subcommand string, args ...string) []string {
	return append([]string{os.Args[0], subcommand, t.Name(), "--redis", addr, "--log-level", "debug"}, args...)
}

func TestContainerKeepsNoZombies(t *testing.T) {
	addr := redistest.Single(t)
	runCandidate(t, addr, "", t.Name()+"/Follower", "somebody")
	program := []string{"--", "sh", "-c", "echo ready >&2; exec sleep 600"}
	for name, c := range map[string]struct {
		subcommand, ready string
		args              []string
	}{
		"Tini":     {"", "ready\n", program},
		"Leader":   {"run", "ready\n", program},
		"Follower": {"run", "leader=somebody", program},
		"Sidecar":  {"sidecar", "Serving", []string{"--listen", "127.0.0.1:0"}},
		"UI":       {"ui", "Serving", []string{"--listen", "127.0.0.1:0"}},
	} {
		t.Run(name, func(t *testing.T) {
			line := append([]string{"tini"}, c.args...)
			if c.subcommand != "" {
				line = redlockLine(t, addr, c.subcommand, c.args...)
			}
			box := startContainer(t, nil, line...)
			box.awaitLog(c.ready)
			orphans := box.probe(20)
			for _, pid := range orphans {
				must.Succeed(t, syscall.Kill(pid, syscall.SIGKILL))
			}
			box.await("the end of the zombies", func() bool {
				children := childrenOf(box.first)
				return !slices.ContainsFunc(orphans, func(pid int) bool { return children[pid] != "" })
			})
		})
	}
}

func TestContainerEndsAtTheStopSignalOfItsImage(t *testing.T) {
	addr := redistest.Single(t)
	for name, c := range map[string]struct {
		sig         syscall.Signal
		hasTerminal bool
	}{
		"SIGTERM":              {syscall.SIGTERM, false},
		"SIGQUIT":              {syscall.SIGQUIT, false},
		"SIGWINCH":             {syscall.SIGWINCH, false},
		"SIGQUITWithATerminal": {syscall.SIGQUIT, true},
	} {
		t.Run(name, func(t *testing.T) {
			program := []string{"--", "sh", "-c", fmt.Sprintf(`trap 'echo drained; exit 0' %d; echo ready; while :; do sleep 0.01; done`, c.sig)}
			for _, line := range [][]string{append([]string{"tini"}, program...), redlockLine(t, addr, "run", program...)} {
				var terminal *os.File
				if c.hasTerminal {
					var master *os.File
					master, terminal = openTerminal(t)
					defer master.Close()
					defer terminal.Close()
				}
				box := startContainer(t, terminal, line...)
				box.awaitOutput("ready\n")
				must.Succeed(t, syscall.Kill(box.first, c.sig))
				if code := box.code(); code != 0 || box.stdout.String() != "ready\ndrained\n" {
					t.Errorf("%s: exit code %d, stdout %q", line[0], code, box.stdout.String())
				}
			}
		})
	}
}

func TestContainerOfAFollowerEndsQuietlyAtSIGQUIT(t *testing.T) {
	addr := redistest.Single(t)
	runCandidate(t, addr, "", t.Name(), "somebody")
	box := startContainer(t, nil, redlockLine(t, addr, "run", "--", "true")...)
	box.awaitLog("leader=somebody")
	must.Succeed(t, syscall.Kill(box.first, syscall.SIGQUIT))
	if code := box.code(); code != 128+int(syscall.SIGQUIT) || strings.Contains(box.stderr.String(), "goroutine") {
		t.Errorf("exit code %d: %s", code, box.stderr.String())
	}
}

func TestContainerLosesOnlyItsCommandWithTheLease(t *testing.T) {
	server := redistest.Start(t)
	run := redlockLine(t, server.Addr(), "run", "--", "sh", "-c", "(setsid sleep 600 &); echo ready; exec sleep 600")
	box := startContainer(t, nil, append([]string{"sh", "-c", `sleep 600 & exec "$@"`, "sh"}, run...)...)
	box.awaitOutput("ready\n")
	orphan := box.probe(1)[0]
	must.Succeed(t, server.Client().Set(t.Context(), candidate.KeysOf("", t.Name()).Lease, "somebody", time.Hour).Err())
	box.awaitLog("lost=true")
	box.await("a container with only the proxy and the probe's orphan", func() bool {
		children := childrenOf(box.first)
		return len(children) == 2 && children[orphan] == "S"
	})
}
