package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// shell is an interactive shell on a terminal of its own.
type shell struct {
	t      *testing.T
	keys   *os.File
	screen buffer
	read   int // of what is on the screen
}

// openTerminal returns both ends of a new terminal. The caller closes them.
func openTerminal(t *testing.T) (master, terminal *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must.Succeed(t, err)
	must.Succeed(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	must.Succeed(t, err)
	terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	must.Succeed(t, err)
	return master, terminal
}

func startShell(t *testing.T) *shell {
	t.Helper()
	master, terminal := openTerminal(t)
	defer terminal.Close()

	cmd := exec.Command("bash", "--norc", "--noprofile", "-i")
	cmd.Env = append(os.Environ(), "PS1=ready> ", role+"=redlock", "TERM=dumb", "LC_ALL=C")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	must.Succeed(t, cmd.Start())
	s := &shell{t: t, keys: master}
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		b := make([]byte, 4096)
		for {
			n, err := master.Read(b)
			if err != nil {
				return
			}
			_, _ = s.screen.Write(b[:n])
		}
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = master.Close()
		<-copied
	})
	s.expect("ready> ")
	return s
}

func (s *shell) press(keys string) {
	s.t.Helper()
	_, err := s.keys.WriteString(keys)
	must.Succeed(s.t, err)
}

// expect waits until text appears on the screen after what was expected before.
func (s *shell) expect(text string) {
	s.t.Helper()
	for deadline := time.Now().Add(wait.Timeout); ; time.Sleep(5 * time.Millisecond) {
		screen := s.screen.String()
		if i := strings.Index(screen[s.read:], text); i >= 0 {
			s.read += i + len(text)
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("%q does not appear on the screen: %q", text, screen)
		}
	}
}

func TestHangUpEndsAFollowerInATerminal(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	runCandidate(t, addr, "", name, "somebody")
	s := startShell(t)
	s.press(fmt.Sprintf("%s run %s --redis %s --log-level debug -- true &\n", os.Args[0], name, addr))
	s.expect("leader=somebody")
	s.press("kill -HUP $!; wait $!; echo \"code \"$?\n")
	s.expect("code 129")
}

// TestHangUpDoesNotEndAFollowerWithoutATerminal ends it with SIGTERM afterwards.
func TestHangUpDoesNotEndAFollowerWithoutATerminal(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	runCandidate(t, addr, "", name, "somebody")
	c := startCommand(t, exec.Command("setsid", os.Args[0], "run", name, "--redis", addr, "--log-level", "debug", "--", "true"))
	c.await("the candidate", func() bool { return strings.Contains(c.stderr.String(), "leader=somebody") })
	must.Succeed(t, c.Signal(syscall.SIGHUP))
	must.Succeed(t, c.Signal(syscall.SIGTERM))
	if code := c.code(); code != 128+int(syscall.SIGTERM) {
		t.Errorf("exit code %d", code)
	}
}
