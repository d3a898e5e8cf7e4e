//go:build long

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// idle keeps a script running, and lets it handle signals.
const idle = `while :; do sleep 0.01; done`

// service is a shell script under a supervisor, without a terminal.
type service struct {
	*child
	name, redis string
}

// startService starts a script in a folder of its own, under "redlock" or "tini", and waits until it prints "ready".
func startService(t *testing.T, supervisor, script string, flags ...string) service {
	t.Helper()
	s := service{name: path.Base(redistest.Key(t))} // A slash in the name would cause a warning.
	wrapper := []string{"tini", "-s"}
	if supervisor == "redlock" {
		self, err := os.Executable()
		must.Succeed(t, err)
		s.redis = redistest.Single(t)
		wrapper = append([]string{self, "run", s.name, "--redis", s.redis}, flags...)
	}
	cmd := exec.Command("setsid", append(wrapper, "--", "sh", "-c", script)...)
	cmd.Dir = t.TempDir()
	s.child = startCommand(t, cmd)
	s.awaitOutput("ready\n")
	return s
}

func (s service) terminate() { must.Succeed(s.t, s.Signal(syscall.SIGTERM)) }
func (s service) stepDown()  { succeed(s.t, "step-down", s.name, "--redis", s.redis) }

func TestStepDownStopsAProgramAsSIGTERMDoes(t *testing.T) {
	t.Parallel()
	// The workers die at SIGTERM, so their work finishes only if the pool alone gets the signal.
	const pool = `
		work() { until [ -e drain ]; do sleep 0.01; done; echo "work finished"; }
		work & work &
		trap 'echo "pool got TERM"; : >drain; wait; echo "pool ends"; exit 0' TERM
		echo ready; ` + idle
	const poolOutput = "ready\npool got TERM\nwork finished\nwork finished\npool ends\n"
	// The controller exits at once at a second SIGTERM. It needs longer to finish than redlock lets leftovers run.
	const controller = `sh -c '
		finish() { trap "exit 1" TERM; echo "controller got TERM"; sleep 1.5 && echo "work finished"; exit; }
		trap finish TERM; echo ready; ` + idle + `'`
	const script = `trap 'echo "script ends"; exit 0' TERM; ` + controller + ` & wait`
	const scriptOutput = "ready\nscript ends\ncontroller got TERM\nwork finished\n"
	const forwarder = `trap 'kill $!; wait; echo "script ends"; exit 0' TERM; ` + controller + ` & wait`
	const forwarderOutput = "ready\ncontroller got TERM\nwork finished\nscript ends\n"

	for name, c := range map[string]struct {
		supervisor, script string
		stop               func(service)
		want               string
	}{
		"PoolUnderTini":            {"tini", pool, service.terminate, poolOutput},
		"PoolAtSIGTERM":            {"redlock", pool, service.terminate, poolOutput},
		"PoolAtStepDown":           {"redlock", pool, service.stepDown, poolOutput},
		"ScriptThatWaitsUnderTini": {"tini", forwarder, service.terminate, forwarderOutput},
		"ScriptThatWaitsStepsDown": {"redlock", forwarder, service.stepDown, forwarderOutput},
		"ScriptThatExitsAtSIGTERM": {"redlock", script, service.terminate, scriptOutput},
		"ScriptThatExitsStepsDown": {"redlock", script, service.stepDown, scriptOutput},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startService(t, c.supervisor, c.script, "--once")
			c.stop(s)
			if code := s.code(); code != 0 || s.stdout.String() != c.want || strings.Contains(s.stderr.String(), "WARN") {
				t.Errorf("exit code %d, stdout %q, want %q; stderr %q", code, s.stdout.String(), c.want, s.stderr.String())
			}
		})
	}
}

func TestStepDownKillsACommandThatWorksOnAfterSIGTERM(t *testing.T) {
	t.Parallel()
	s := startService(t, "redlock", `trap 'echo "got TERM"' TERM; echo ready; `+idle, "--grace", "200ms")
	s.terminate()
	s.awaitOutput("got TERM\n")
	s.stepDown()
	if code := s.code(); code != 128+int(syscall.SIGKILL) || s.stdout.String() != "ready\ngot TERM\n" {
		t.Errorf("exit code %d, stdout %q", code, s.stdout.String())
	}
}

func TestCommandGetsTheSignalsThatTiniPassesOn(t *testing.T) {
	t.Parallel()
	left := []syscall.Signal{
		syscall.SIGKILL, syscall.SIGSTOP, syscall.SIGCHLD, syscall.SIGTTIN, syscall.SIGTTOU, // These and the next are not for tini's command.
		syscall.SIGABRT, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGILL, syscall.SIGSEGV, syscall.SIGSYS, syscall.SIGTRAP,
		syscall.SIGPIPE, syscall.SIGURG, syscall.SIGPROF, 32, 33, 34, // redlock help signals names these.
		syscall.SIGINT, // A test in the background inherits that it is ignored.
	}
	var signals []syscall.Signal
	script := ""
	for sig := syscall.Signal(1); sig <= 64; sig++ {
		if !slices.Contains(left, sig) {
			signals = append(signals, sig)
			script += fmt.Sprintf("trap 'echo got %d' %[1]d; ", sig)
		}
	}
	for _, supervisor := range []string{"tini", "redlock"} {
		s, want := startService(t, supervisor, script+`echo ready; while kill -0 $PPID; do sleep 0.01; done`, "--grace", "0"), "ready\n"
		for _, sig := range signals {
			must.Succeed(t, s.Signal(sig))
			want += fmt.Sprintf("got %d\n", sig)
			s.awaitOutput(want)
		}
	}
}

func TestStopSignalOfAnImageEndsTheProgramForGood(t *testing.T) {
	t.Parallel()
	for _, supervisor := range []string{"tini", "redlock"} {
		for _, sig := range []syscall.Signal{syscall.SIGQUIT, syscall.SIGWINCH} {
			s := startService(t, supervisor, fmt.Sprintf(`trap 'echo drained; exit 0' %d; echo ready; `, sig)+idle)
			must.Succeed(t, s.Signal(sig))
			if code := s.code(); code != 0 || s.stdout.String() != "ready\ndrained\n" {
				t.Errorf("%v under %s: exit code %d, stdout %q", sig, supervisor, code, s.stdout.String())
			}
		}
	}
}

// The signals before SIGQUIT would change the exit code if they ended the follower, and SIGTSTP would keep it from ending.
func TestFollowerEndsQuietlyAtSIGQUITAndAtNoOtherStopSignal(t *testing.T) {
	t.Parallel()
	addr, name := redistest.Single(t), redistest.Key(t)
	runCandidate(t, addr, "", name, "somebody")
	c := startCommand(t, exec.Command("setsid", os.Args[0], "run", name, "--redis", addr, "--log-level", "debug", "--", "true"))
	c.awaitLog("leader=somebody")
	for _, sig := range []syscall.Signal{syscall.SIGWINCH, syscall.SIGUSR1, syscall.SIGTSTP, syscall.SIGQUIT} {
		must.Succeed(t, c.Signal(sig))
	}
	if code := c.code(); code != 128+int(syscall.SIGQUIT) || strings.Contains(c.stderr.String(), "goroutine") {
		t.Errorf("exit code %d: %s", code, c.stderr.String())
	}
}
