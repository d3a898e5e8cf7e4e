//go:build long && !gate

// Package sidecar tests the programs in this folder, each in two Pods: a sidecar and the program beside it.
package sidecar

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

var binary string // of the command

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "redlock-sidecar-")
	if err != nil {
		panic(err)
	}
	code := 1
	if binary, err = command.Build(dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
	} else {
		flag.Parse()
		_ = flag.Set("test.parallel", "6") // the tests mostly wait for the end of a lease
		code = m.Run()
	}
	_ = os.RemoveAll(dir)
	if err := goleak.Find(); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// programs are the commands that work while their Pod leads, by the interpreter that each needs.
var programs = map[string][]string{
	"python3": {"leader.py"},
	"node":    {"leader.mjs"},
	"sh":      {"leader.sh", "sh", "-c", `(trap "" TERM; while sleep 0.1; do echo "working under epoch $EPOCH"; done) & wait`}, // in a stubborn child
}

// TestNextLeaderWorksAfterTheOldOne has the sidecar of the leader stopped, killed and frozen.
func TestNextLeaderWorksAfterTheOldOne(t *testing.T) {
	for interpreter, args := range programs {
		if _, err := os.Stat(args[0]); err != nil { // go test looks at it as well: a cached result is one of this file
			t.Fatal(err)
		}
		for name, end := range map[string]func(sidecar, program *process.Process) error{
			"program killed": func(_, p *process.Process) error { p.Kill(); return nil },
			"stopped":        func(p, _ *process.Process) error { return p.Signal(syscall.SIGTERM) },
			"killed":         func(p, _ *process.Process) error { p.Kill(); return nil },
			"frozen":         func(p, _ *process.Process) error { return p.Stop() },
		} {
			t.Run(interpreter+" "+name, func(t *testing.T) {
				t.Parallel()
				need(t, interpreter, "curl")
				addr := redistest.Start(t).Addr()
				out, in, err := os.Pipe() // one for both: what comes first was written first
				if err != nil {
					t.Fatal(err)
				}
				defer out.Close()
				defer in.Close()
				_ = out.SetReadDeadline(time.Now().Add(time.Minute))
				lines := bufio.NewScanner(out)
				expect := func(line string) {
					t.Helper()
					if !lines.Scan() || lines.Text() != line {
						t.Fatalf("%q was written, want %q", lines.Text(), line)
					}
				}
				leader, program := startPod(t, in, addr, "first", append([]string{interpreter}, args...))
				expect("working under epoch 1")
				startPod(t, in, addr, "second", append([]string{interpreter}, args...))
				expect("working under epoch 1")
				if err := end(leader, program); err != nil {
					t.Fatal(err)
				}
				for lines.Scan() && lines.Text() == "working under epoch 1" {
				}
				for range 10 {
					expect("working under epoch 2")
				}
			})
		}
	}
}

// need has the test fail, or on a developer's machine skipped, without the commands. make test-long installs them.
func need(t *testing.T, commands ...string) {
	t.Helper()
	for _, name := range commands {
		if _, err := exec.LookPath(name); err == nil {
			continue
		}
		if os.Getenv("REDISTEST_REQUIRED") == "1" || os.Getenv("CI") != "" {
			t.Fatalf("%s is not on the PATH", name)
		}
		t.Skipf("%s is not on the PATH", name)
	}
}

// startPod starts a sidecar, and a program beside it that writes to out. It returns both.
func startPod(t *testing.T, out *os.File, redis, identity string, program []string) (sidecar, worker *process.Process) {
	t.Helper()
	sidecar, url := command.Serve(t, binary, nil, "sidecar", "reports", "--redis", redis, "--identity", identity, "--require-reader",
		"--advertise", `\c\n,"epoch":9 $(exit) *`)
	cmd := exec.Command(program[0], program[1:]...)
	cmd.Env = append(os.Environ(), "SIDECAR="+url, "no_proxy=127.0.0.1", "NO_PROXY=127.0.0.1")
	cmd.Stdout = out
	worker, err := process.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		sidecar.Kill()
		select { // a program ends with its sidecar
		case <-worker.Exited():
		case <-time.After(wait.Timeout):
			t.Errorf("%s does not end without its sidecar", program)
			worker.Kill()
		}
	})
	return sidecar, worker
}

func TestProgramExitsWith1WhenItsWorkFailsOrWithoutASidecar(t *testing.T) {
	for interpreter, args := range programs {
		t.Run(interpreter, func(t *testing.T) {
			t.Parallel()
			need(t, interpreter, "curl")
			text, _ := os.ReadFile(args[0])
			failing := filepath.Join(t.TempDir(), args[0])
			_ = os.WriteFile(failing, []byte(strings.NewReplacer(`print("`, `broken("`, `console.log(`, `broken(`).Replace(string(text))), 0o600)
			server := redistest.Start(t)
			sidecar, url := command.Serve(t, binary, nil, "sidecar", "reports", "--redis", server.Addr(), "--require-reader")
			wantFailure := func() {
				t.Helper()
				ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
				defer cancel()
				cmd := exec.CommandContext(ctx, interpreter, failing, "false")
				cmd.Env = append(os.Environ(), "SIDECAR="+url)
				if err := cmd.Run(); cmd.ProcessState.ExitCode() != 1 {
					t.Errorf("it ends with %v", err)
				}
			}
			wantFailure()
			time.Sleep(time.Second)
			if first := server.Client().LIndex(t.Context(), "{/reports}:history", -1).Val(); !strings.Contains(first, "stepped down") {
				t.Errorf("its term is %q", first)
			}
			sidecar.Kill()
			wantFailure()
		})
	}
}
