package watchdog

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// script is a shell script under a watchdog. It runs in a folder of its own.
type script struct {
	*Command
	t   *testing.T
	dir string
}

func startScript(t *testing.T, lease time.Duration, text string) script {
	t.Helper()
	return startWithGrace(t, lease, time.Hour, text)
}

func startWithGrace(t *testing.T, lease, grace time.Duration, text string) script {
	t.Helper()
	dir := t.TempDir()
	args := []string{"sh", "-c", `cd "$0"; exec >/dev/null 2>&1; ` + text, dir}
	c, err := Start(Options{Args: args, LeaseDuration: lease, Grace: grace}, boottime.Now().Add(lease))
	must.Succeed(t, err)
	t.Cleanup(func() {
		c.Kill()
		<-c.Done()
	})
	return script{c, t, dir}
}

// read waits until the script has written a line to a file.
func (s script) read(file string) string {
	s.t.Helper()
	var text []byte
	wait.For(s.t, "the script writes "+file, func() bool {
		text, _ = os.ReadFile(filepath.Join(s.dir, file))
		return strings.HasSuffix(string(text), "\n")
	})
	return string(text)
}

// process returns the process whose ID the script writes to a file. It is killed when the test ends.
func (s script) process(file string) int {
	s.t.Helper()
	pid, err := strconv.Atoi(strings.TrimSpace(s.read(file)))
	must.Succeed(s.t, err)
	handle, err := os.FindProcess(pid)
	must.Succeed(s.t, err)
	s.t.Cleanup(func() { _ = handle.Kill() })
	return pid
}

func (s script) endsWithin(limit time.Duration) bool {
	select {
	case <-s.Done():
		return true
	case <-time.After(limit):
		return false
	}
}

func isRunning(pid int) bool {
	_, ok := readProcess(pid)
	return ok
}

// stubborn ignores SIGTERM, and has an orphan in another session that does so too.
const stubborn = `trap '' TERM; (setsid sh -c 'echo $$ >orphan; exec sleep 600' &); exec sleep 600`

// The lease is so long that its last tenth is enough for a busy machine.
func TestNoProcessOutlivesTheLease(t *testing.T) {
	const lease = 150 * time.Second
	s := startScript(t, lease, stubborn)
	orphan := s.process("orphan")
	end := boottime.Now().Add(lease / 10)
	s.Extend(end)
	if !s.endsWithin(end.Until()) || isRunning(orphan) {
		t.Fatal("a process of the command runs after the end of the lease")
	}
	if result := s.Result(); !result.Lost || result.Signal != syscall.SIGKILL {
		t.Errorf("the result is %+v", result)
	}
}

func TestKillEndsTheProcessesOfTheCommandAndNoOthers(t *testing.T) {
	for name, fault := range map[string]func(s script){
		"Kill": func(s script) { s.Kill() },
		"KillWithAStoppedWatchdog": func(s script) {
			must.Succeed(s.t, s.cmd.Process.Signal(syscall.SIGSTOP))
			s.Kill()
		},
		"WatchdogIsKilled": func(s script) { s.killWatchdog() },
	} {
		t.Run(name, func(t *testing.T) {
			proxy := exec.Command("sleep", "600")
			must.Succeed(t, proxy.Start())
			defer func() { _ = proxy.Process.Kill(); _ = proxy.Wait() }()
			time.Sleep(20 * time.Millisecond) // Linux records the start of a process in steps of 10 ms.
			s := startScript(t, time.Hour, stubborn)
			orphan := s.process("orphan")
			fault(s)
			if !s.endsWithin(wait.Timeout) || isRunning(orphan) {
				t.Error("a process of the command still runs")
			}
			if !isRunning(proxy.Process.Pid) {
				t.Error("a process that the command did not start was killed")
			}
		})
	}
}

func TestRenewalAfterSIGTERMDoesNotPreventSIGKILL(t *testing.T) {
	const lease = time.Hour
	s := startWithGrace(t, lease, time.Second, stubborn)
	s.process("orphan")
	s.Extend(boottime.Now().Add(lease / 3))
	s.Extend(boottime.Now().Add(lease))
	if !s.endsWithin(wait.Timeout) || !s.Result().Lost || s.Result().Signal != syscall.SIGKILL {
		t.Error("the command is not killed for its loss")
	}
}

func TestScriptWithATrapCleansUpAtAStop(t *testing.T) {
	// The trap has a sixth of the grace, which must be enough for a busy machine.
	s := startWithGrace(t, time.Hour, 12*time.Second, `trap 'exit 7' TERM; sh -c 'echo >ready; exec sleep 600'`)
	s.read("ready")
	s.Stop()
	if !s.endsWithin(wait.Timeout) || s.Result().Code != 7 {
		t.Error("the trap has not run")
	}
}
