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

// TestTerminalWorksAsWithoutRedlock types what people type.
func TestTerminalWorksAsWithoutRedlock(t *testing.T) {
	addr := redistest.Single(t)
	run := func() string {
		return fmt.Sprintf("%s run %s --redis %s --once -- ", os.Args[0], redistest.Key(t), addr)
	}
	s := startShell(t)

	s.press(run() + `sh -c 'echo "as""k"; read answer; echo "$answer"" it is"'` + "\n")
	s.expect("ask\r\n")
	s.press("tea\n")
	s.expect("tea it is")
	s.expect("ready> ")

	s.press(run() + `echo data | sh -c 'read line; echo "$line"" arrived"; read answer </dev/tty; echo "$answer"" typed"'` + "\n")
	s.expect("data arrived") // a pager in the same pipeline has the keyboard
	s.press("q\n")
	s.expect("q typed")
	s.expect("ready> ")

	// Not a shell, which can lose a Ctrl-C while it starts its next command.
	s.press(run() + "cat " + write(t, "waiting\n") + " -\n")
	s.expect("waiting\r\n")
	s.press("\x03") // Ctrl-C
	s.expect("ready> ")
	s.press(`echo "code "$?` + "\n")
	s.expect("code 130")

	s.press(run() + `sh -c 'echo "sto""p"; read answer; echo "$answer"" again"'` + "\n")
	s.expect("stop\r\n")
	s.press("\x1a") // Ctrl-Z
	s.expect("Stopped")
	s.expect("ready> ")
	s.press("fg\n")
	s.press("here\n")
	s.expect("here again")
	s.expect("ready> ")
}
