//go:build linux || darwin

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// child is a redlock process.
type child struct {
	*process.Process
	t      *testing.T
	stdout buffer
	stderr buffer
}

// buffer can be read while a process writes to it.
type buffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// start starts a redlock process, which is killed when the test ends.
func start(t *testing.T, stdin string, args ...string) *child {
	t.Helper()
	cmd := exec.Command(os.Args[0], args...)
	cmd.Stdin = strings.NewReader(stdin)
	return startCommand(t, cmd)
}

// startCommand starts a command that becomes redlock. It reads the standard error unless that is set.
func startCommand(t *testing.T, cmd *exec.Cmd) *child {
	t.Helper()
	c := &child{t: t}
	cmd.Env = append(os.Environ(), role+"=redlock")
	cmd.Stdout = &c.stdout
	if cmd.Stderr == nil {
		cmd.Stderr = &c.stderr
	}
	var err error
	if c.Process, err = process.Start(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Kill)
	return c
}

func (c *child) ended() bool {
	select {
	case <-c.Exited():
		return true
	default:
		return false
	}
}

// code waits for the end, and returns the exit code.
func (c *child) code() int {
	c.t.Helper()
	c.await("its end", c.ended)
	var failed *exec.ExitError
	if errors.As(c.Err(), &failed) {
		return failed.ExitCode()
	}
	return 0
}

func (c *child) await(what string, ok func() bool) {
	c.t.Helper()
	if !wait.Until(wait.Timeout, ok) {
		c.t.Fatalf("%s does not come; stdout %q, stderr %q", what, c.stdout.String(), c.stderr.String())
	}
}

func (c *child) awaitOutput(text string) {
	c.t.Helper()
	c.await(fmt.Sprintf("output %q", text), func() bool { return strings.Contains(c.stdout.String(), text) })
}

func (c *child) awaitLog(text string) {
	c.t.Helper()
	c.await(fmt.Sprintf("the log line %q", text), func() bool { return strings.Contains(c.stderr.String(), text) })
}

func TestRunGivesTheCommandItsStreamsAndTheLease(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	c := start(t, "input", "run", name, "-n", "ns", "--redis", addr, "--once", "--identity", "me", "--",
		"sh", "-c", `cat; echo " $REDLOCK_EPOCH $REDLOCK_LEASE $REDLOCK_IDENTITY"; echo error >&2; exit 7`)
	if code := c.code(); code != 7 {
		t.Errorf("exit code %d", code)
	}
	if got, want := c.stdout.String(), "input 1 ns/"+name+" me\n"; got != want || c.stderr.String() != "error\n" {
		t.Errorf("stdout %q, want %q; stderr %q", got, want, c.stderr.String())
	}
}

func TestRunPassesDescriptorsOn(t *testing.T) {
	addr := redistest.Single(t)
	file := filepath.Join(t.TempDir(), "file")
	cmd := exec.Command("sh", "-c", `exec 3>"$0"; exec "$@"`, file,
		os.Args[0], "run", redistest.Key(t), "--redis", addr, "--once", "--", "sh", "-c", "echo through >&3")
	cmd.Env = append(os.Environ(), role+"=redlock")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if text, err := os.ReadFile(file); string(text) != "through\n" {
		t.Errorf("%q, %v", text, err)
	}
}

func TestRunWithNoWaitEndsIfRedisRefusesTheLease(t *testing.T) {
	s := redistest.Start(t)
	must.Succeed(t, s.Client().Do(t.Context(), "ACL", "SETUSER", "reader", "on", ">tulip", "~*", "&*", "+@all", "-set").Err())
	t.Setenv("REDLOCK_PASSWORD", "tulip")
	c := start(t, "", "run", "job", "--redis", s.Addr(), "--user", "reader", "--lease-duration", "3s", "--no-wait", "--", "echo", "ran")
	if code := c.code(); code != exit.Unreachable || c.stdout.String() != "" || !strings.Contains(c.stderr.String(), "has not granted the lease") {
		t.Errorf("exit code %d, stdout %q, stderr %q", code, c.stdout.String(), c.stderr.String())
	}
}

func TestCommandsRunOneAtATimeUnderRisingEpochs(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	file := filepath.Join(t.TempDir(), "file")
	var all []*child
	for range 4 {
		all = append(all, start(t, "", "run", name, "--redis", addr, "--once", "--within", "0", "--",
			"sh", "-c", `echo "begin $REDLOCK_EPOCH" >>"$0"; sleep 0.1; echo "end $REDLOCK_EPOCH" >>"$0"`, file))
	}
	for _, c := range all {
		if code := c.code(); code != 0 {
			t.Errorf("exit code %d: %s", code, c.stderr.String())
		}
	}
	text, err := os.ReadFile(file)
	if want := "begin 1\nend 1\nbegin 2\nend 2\nbegin 3\nend 3\nbegin 4\nend 4\n"; string(text) != want {
		t.Errorf("they ran like this: %q, %v", text, err)
	}
}

// TestRunPassesSignalsOn has the command count those that do not end redlock.
func TestRunPassesSignalsOn(t *testing.T) {
	addr := redistest.Single(t)
	c := start(t, "", "run", redistest.Key(t), "--redis", addr, "--",
		"sh", "-c", `trap 'echo HUP' HUP; trap 'echo USR1' USR1; echo ready; while :; do sleep 0.01; done`)
	c.awaitOutput("ready")
	for _, sig := range []syscall.Signal{syscall.SIGHUP, syscall.SIGUSR1} {
		if err := c.Signal(sig); err != nil {
			t.Fatal(err)
		}
		c.awaitOutput(map[syscall.Signal]string{syscall.SIGHUP: "HUP", syscall.SIGUSR1: "USR1"}[sig])
	}
	if err := c.Signal(syscall.SIGQUIT); err != nil { // which ends the command, and so redlock
		t.Fatal(err)
	}
	if code := c.code(); code != 128+int(syscall.SIGQUIT) {
		t.Errorf("after SIGQUIT: exit code %d", code)
	}
}

func TestRunPassesEverySIGTERMOnOnce(t *testing.T) {
	c := start(t, "", "run", redistest.Key(t), "--redis", redistest.Single(t), "--",
		"sh", "-c", `trap 'n=$((n+1)); echo "asked $n"; [ $n = 1 ] || exit 5' TERM; echo ready; while :; do sleep 0.01; done`)
	for _, output := range []string{"ready\n", "asked 1\n"} {
		c.awaitOutput(output)
		must.Succeed(t, c.Signal(syscall.SIGTERM))
	}
	if code := c.code(); code != 5 || c.stdout.String() != "ready\nasked 1\nasked 2\n" {
		t.Errorf("exit code %d, stdout %q, stderr %q", code, c.stdout.String(), c.stderr.String())
	}
}

func TestRunThatWaitsEndsWithASignal(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	runCandidate(t, addr, "", name, "somebody")
	c := start(t, "", "run", name, "--redis", addr, "--log-level", "debug", "--", "echo", "too early")
	c.awaitLog("leader=somebody")
	if err := c.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := c.code(); code != 128+int(syscall.SIGTERM) || c.stdout.String() != "" {
		t.Errorf("exit code %d, stdout %q", code, c.stdout.String())
	}
}

// TestSignalDuringATakeoverEndsRun sends it after redlock has acquired the lease, and before it starts the command. A log line
// blocks redlock there, because its standard error is a full pipe.
func TestSignalDuringATakeoverEndsRun(t *testing.T) {
	server, name := redistest.Start(t), redistest.Key(t)
	log, full, err := os.Pipe()
	must.Succeed(t, err)
	defer log.Close()
	defer full.Close()
	must.Succeed(t, full.SetWriteDeadline(time.Now().Add(100*time.Millisecond)))
	for err == nil {
		_, err = full.Write(make([]byte, 4096))
	}
	cmd := exec.Command(os.Args[0], "run", name, "--redis", server.Addr(), "--", "sleep", "600")
	cmd.Stderr = full
	c := startCommand(t, cmd)
	c.await("the lease", func() bool { return server.Client().Exists(t.Context(), "{/"+name+"}:lease").Val() == 1 })
	time.Sleep(100 * time.Millisecond) // for redlock to read the answer: if it is slower, the signal ends it as a follower
	must.Succeed(t, c.Signal(syscall.SIGTERM))
	time.Sleep(100 * time.Millisecond) // for redlock to handle the signal: if it is slower, the command gets the signal
	go func() { _, _ = io.Copy(io.Discard, log) }()
	if code := c.code(); code != 128+int(syscall.SIGTERM) {
		t.Errorf("exit code %d", code)
	}
}

// stubbornCommand is a command that has two processes, in two process groups, which ignore all signals that can be ignored.
// They say whether such processes of an earlier run are left. With "leave" the first one ends.
func stubbornCommand(file, what string) []string {
	return []string{"env", role + "=stubborn", os.Args[0], file, what}
}

func stubborn() {
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
	if len(os.Args) < 3 { // the second process
		time.Sleep(5 * time.Minute)
	}
	file, err := os.OpenFile(os.Args[1], os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		panic(err)
	}
	// The lock is on what both processes have open, and lasts until both are gone.
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		fmt.Println("overlap:", err)
	}
	second := exec.Command(os.Args[0])
	second.ExtraFiles = []*os.File{file}
	second.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := second.Start(); err != nil {
		panic(err)
	}
	fmt.Printf("watchdog %d\nleading under epoch %s\n", os.Getppid(), os.Getenv("REDLOCK_EPOCH"))
	if os.Args[2] == "leave" {
		os.Exit(0)
	}
	time.Sleep(5 * time.Minute)
}

func TestVariablesSetTheFlagsOfRun(t *testing.T) {
	file := write(t, "")
	args := []string{"run", "job", "--embedded", "--once", "--", "sh", "-c", "printf %s $REDLOCK_IDENTITY >" + file}
	t.Setenv("REDLOCK_IDENTITY", "web-1\n")
	t.Setenv("REDLOCK_LOG_LEVEL", "ERROR")
	code, _, stderr := runLine(t, args...)
	if identity, _ := os.ReadFile(file); code != 0 || string(identity) != "web-1" {
		t.Errorf("exit code %d as %q: %s", code, identity, stderr)
	}
	t.Setenv("REDLOCK_LEASE_DURATION", "5ms")
	wantFailure(t, args, exit.Usage, "--lease-duration is 5ms")
}
