//go:build long

package main

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// runInShell types a line that runs a command under redlock. stepDown ends the current term.
func runInShell(t *testing.T, flags, command string) (s *shell, stepDown func()) {
	t.Helper()
	addr, name := redistest.Single(t), redistest.Key(t)
	s = startShell(t)
	// In the background, redlock gets no SIGHUP when the test kills the shell. So the test needs its process ID.
	const withPid = `sh -c 'echo "pid $$ ""begins"; exec "$@"' sh`
	s.press(fmt.Sprintf("%s %s run %s --redis %s --log-level error %s -- %s\n", withPid, os.Args[0], name, addr, flags, command))
	s.expect(" begins")
	pid, err := strconv.Atoi(regexp.MustCompile(`pid (\d+) begins`).FindStringSubmatch(s.screen.String())[1])
	must.Succeed(t, err)
	redlock, err := os.FindProcess(pid)
	must.Succeed(t, err)
	t.Cleanup(func() { _ = redlock.Kill() }) // Its watchdog then ends the command.
	return s, func() { succeed(t, "step-down", name, "--redis", addr) }
}

func TestStepDownWorksAfterACtrlCThatTheProgramHandles(t *testing.T) {
	t.Parallel()
	s, stepDown := runInShell(t, "", "sh "+write(t,
		`trap 'echo "handled $((n+=1))"' INT; trap 'echo "stops after $n"; exit' TERM; echo "epoch $REDLOCK_EPOCH"; `+untilHangUp))
	s.expect("epoch 1")
	s.press("\x03")
	s.expect("handled 1")
	stepDown()
	s.expect("stops after 1")
	s.expect("epoch 2")
}

// untilHangUp keeps a script running until its terminal is closed.
const untilHangUp = `while [ -t 0 ]; do sleep 0.01 & wait; done`

func TestNextTermHasAPromptAfterAStepDownHasKilledAShell(t *testing.T) {
	t.Parallel()
	s, stepDown := runInShell(t, "--grace 100ms", `env PS1='term $REDLOCK_EPOCH> ' bash --norc --noprofile -i`)
	s.expect("term 1> ")
	s.press("stty -echo; echo \"hid\"den\n")
	s.expect("hidden")
	stepDown()
	s.expect("term 2> ")
	s.press("stty -a | grep -o '.echo '\n")
	s.expect("\n echo \r\n")
	s.expect("term 2> ")
}

func TestResizedTerminalReachesTheCommandAndEndsNothing(t *testing.T) {
	t.Parallel()
	s, _ := runInShell(t, "", "sh "+write(t, `trap 'echo resized; exit 0' WINCH; echo "epoch $REDLOCK_EPOCH"; `+untilHangUp))
	s.expect("epoch 1")
	must.Succeed(t, unix.IoctlSetWinsize(int(s.keys.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 200}))
	s.expect("resized")
	s.expect("epoch 2")
}

// timeout makes a process group of its own. Without redlock, it is the job that gets Ctrl-C.
func TestCtrlCReachesACommandThatHasLeftTheJob(t *testing.T) {
	t.Parallel()
	s, _ := runInShell(t, "--once", "timeout 600 tail -f "+write(t, "waiting\n"))
	s.expect("waiting\r\n")
	s.press("\x03")
	s.expect("ready> ")
	if screen := s.screen.String(); strings.Contains(screen, "Stopped") {
		t.Errorf("the job is only stopped: %q", screen)
	}
}
