//go:build linux || darwin

package watchdog

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ndyakov/go-redlock/internal/boottime"
)

// Options describe a command.
type Options struct {
	Args []string // Args has the program and its arguments.
	Env  []string // Env is added to the environment of this process.

	LeaseDuration time.Duration // The lease ends this long after a renewal.
	Grace         time.Duration // After Stop, SIGKILL follows SIGTERM by this time.
}

// Result is how a command has ended.
type Result struct {
	// Code is the exit code as in a shell: 128 plus the number of a signal, or 126 or 127 if the command could not be started.
	Code int

	Signal syscall.Signal // Signal has ended the command. It is 0 if the command ended by itself.
	Lost   bool           // The command was ended because the lease was lost, or not renewed in time.
	Error  string         // Error says why the command could not be started, or watched.
}

// order is a message from redlock to the watchdog.
type order struct {
	ValidUntil time.Duration  `json:",omitempty"` // The lease is valid until this time since boot.
	Signal     syscall.Signal `json:",omitempty"` // The watchdog passes this signal on to the command.
	Stop       bool           `json:",omitempty"` // The watchdog must end the command.
}

// report is a message from the watchdog to redlock.
type report struct {
	Pid    int     `json:",omitempty"` // Pid is the process ID of the command.
	Group  int     `json:",omitempty"` // Group is the process group of the command.
	Result *Result `json:",omitempty"` // Only the last report has a Result.
}

// Command is a running command with its watchdog. Its methods must be called from one goroutine.
type Command struct {
	cmd    *exec.Cmd // cmd is the watchdog, not the command.
	conn   net.Conn
	done   chan struct{}
	result Result      // result is valid once done is closed.
	lost   atomic.Bool // Kill was called.
}

// firstDescriptor is the lowest descriptor for the socket. The command inherits those below it, as without redlock.
const firstDescriptor = 100

// Start starts a command under a lease that is valid until a moment. The caller waits for Done.
func Start(o Options, validUntil boottime.Instant) (*Command, error) {
	until, ok := validUntil.SinceBoot()
	if !ok {
		return nil, errors.New("this system has no clock that runs while the machine is suspended")
	}
	program, err := self()
	if err != nil {
		return nil, err
	}
	if err := adoptOrphans(); err != nil { // If the watchdog is killed, this process must find its orphans.
		return nil, err
	}
	conn, theirs, err := socketPair()
	if err != nil {
		return nil, fmt.Errorf("cannot connect to the watchdog: %w", err)
	}
	defer unix.Close(theirs)
	cmd := exec.Command(program)
	cmd.Args = append([]string{Name, strconv.Itoa(theirs), strconv.Itoa(syscall.Getpgrp()),
		strconv.Itoa(int(o.LeaseDuration)), strconv.Itoa(int(o.Grace))}, o.Args...)
	cmd.Env = append(os.Environ(), o.Env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	// In a process group of its own, the watchdog does not get the signals that stop or end a shell's job.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("cannot start the watchdog: %w", err)
	}
	c := &Command{cmd: cmd, conn: conn, done: make(chan struct{})}
	go c.wait()
	c.send(order{ValidUntil: until})
	return c, nil
}

// socketPair returns both ends of a connection, the second as a descriptor that a child inherits.
func socketPair() (net.Conn, int, error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return nil, 0, err
	}
	defer unix.Close(pair[1])
	unix.CloseOnExec(pair[0])
	unix.CloseOnExec(pair[1])
	file := os.NewFile(uintptr(pair[0]), "watchdog")
	defer file.Close()
	conn, err := net.FileConn(file)
	if err != nil {
		return nil, 0, err
	}
	theirs, err := unix.FcntlInt(uintptr(pair[1]), unix.F_DUPFD, firstDescriptor)
	if err != nil {
		_ = conn.Close()
	}
	return conn, theirs, err
}

// wait reads the watchdog's reports until it has ended. If it was killed, wait ends the command.
func (c *Command) wait() {
	defer close(c.done)
	var last report
	for from := json.NewDecoder(c.conn); from.Decode(&last) == nil && last.Result == nil; {
	}
	_ = c.conn.Close()
	err := c.cmd.Wait()
	reap(func(int, syscall.WaitStatus) {}) // The watchdog may have left children to this process.
	if last.Result != nil {
		c.result = *last.Result
		return
	}
	c.result = Result{Code: 128 + int(syscall.SIGKILL), Signal: syscall.SIGKILL, Lost: c.lost.Load(), Error: fmt.Sprintf("its watchdog has ended: %v", err)}
	var command process
	if !adopts {
		command = process{pid: last.Pid, group: last.Group}
	}
	for {
		if all, err := processes(); err != nil || signalFamily(all, command, syscall.SIGKILL) == 0 {
			return
		}
		time.Sleep(sweep)
		reap(func(int, syscall.WaitStatus) {})
	}
}

// send sends an order. It kills a watchdog that does not accept it. It tries twice: if this process is paused just before the write,
// as under a CPU limit, the deadline passes through no fault of the watchdog.
func (c *Command) send(o order) {
	for range 2 {
		_ = c.conn.SetWriteDeadline(time.Now().Add(tick))
		if json.NewEncoder(c.conn).Encode(o) == nil {
			return
		}
	}
	_ = c.cmd.Process.Kill()
}

// Extend tells the watchdog that the lease was renewed.
func (c *Command) Extend(validUntil boottime.Instant) {
	until, _ := validUntil.SinceBoot()
	c.send(order{ValidUntil: until})
}

// Signal passes sig on to the command.
func (c *Command) Signal(sig syscall.Signal) { c.send(order{Signal: sig}) }

// Stop sends SIGTERM to the command, and SIGKILL after the grace.
func (c *Command) Stop() { c.send(order{Stop: true}) }

// Kill ends the command and all processes that it started at once, because another machine may have the lease.
func (c *Command) Kill() {
	c.lost.Store(true)
	_ = c.cmd.Process.Kill()
}

// Done returns a channel that is closed when all processes of the command have ended.
func (c *Command) Done() <-chan struct{} { return c.done }

// Result returns how the command has ended. Call it after Done.
func (c *Command) Result() Result { return c.result }
