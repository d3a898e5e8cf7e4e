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
	"golang.org/x/term"

	"github.com/ndyakov/go-redlock/internal/boottime"
)

// Options describe a command.
type Options struct {
	Args []string // Args has the program and its arguments.
	Env  []string // Env is added to the environment of this process.

	LeaseDuration time.Duration // The lease ends this long after a renewal.
	Grace         time.Duration // SIGKILL follows the first SIGTERM by this time.
}

// Result is how a command has ended.
type Result struct {
	// Code is the exit code as in a shell: 128 plus the number of a signal, or 126 or 127 if the command could not be started.
	Code int

	Signal syscall.Signal // Signal has ended the command. It is 0 if the command ended by itself.
	Lost   bool           // The command was ended because the lease was lost, or not renewed in time.
	Error  string         // Error says why the command could not be started, or watched.

	Stopped   bool           // The command still ran when Stop was called.
	Leftovers map[int]string // These processes outlasted the command, and were ended. The map has their names by their IDs.
}

// order is a message from redlock to the watchdog.
type order struct {
	ValidUntil time.Duration  `json:",omitempty"` // The lease is valid until this time since boot.
	Signal     syscall.Signal `json:",omitempty"` // The watchdog passes this signal on to the command.
	Stop       bool           `json:",omitempty"` // The watchdog must end the command.

	HasReachedJob bool `json:",omitempty"` // The whole process group of redlock has got Signal.
}

// report is a message from the watchdog to redlock.
type report struct {
	Pid    int     `json:",omitempty"` // Pid is the process ID of the command.
	Group  int     `json:",omitempty"` // Group is the process group of the command.
	Result *Result `json:",omitempty"` // Only the last report has a Result.
}

// Command is a running command with its watchdog. Its methods must be called from one goroutine.
type Command struct {
	cmd     *exec.Cmd     // cmd is the watchdog, not the command.
	started int64         // The watchdog started at this time, and so no process of the command is older.
	exited  chan struct{} // exited is closed when the watchdog has ended.
	conn    net.Conn
	modes   *term.State // The terminal had these modes before the command. modes may be nil.

	done   chan struct{}
	result Result      // result is valid once done is closed.
	lost   atomic.Bool // Kill was called.
}

// firstDescriptor is the lowest descriptor for the socket. The command inherits those below it, as without redlock.
const firstDescriptor = 100

// patience is how long Kill lets the watchdog live. The processes of the command get SIGKILL from the start.
const patience = 2 * time.Second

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
	modes := saveModes()
	if err := cmd.Start(); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("cannot start the watchdog: %w", err)
	}
	c := &Command{
		cmd: cmd, started: startOf(cmd.Process.Pid), exited: make(chan struct{}),
		conn: conn, modes: modes, done: make(chan struct{}),
	}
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
	_ = c.cmd.Wait() // ReapOrphans may have taken the exit status.
	close(c.exited)
	if last.Result != nil {
		c.result = *last.Result
	} else {
		c.result = Result{Code: 128 + int(syscall.SIGKILL), Signal: syscall.SIGKILL, Error: "its watchdog has ended, so the command was killed"}
		c.killOrphans(process{pid: last.Pid, group: last.Group})
	}
	c.result.Lost = c.result.Lost || c.lost.Load()
	withTerminal(reclaimTerminal)
	if c.result.Signal != 0 {
		restoreModes(c.modes)
	}
}

// killOrphans returns when the processes of a command without a watchdog have ended. They are now children of this process, among
// others that the command did not start. It spares only those that are older than the watchdog.
func (c *Command) killOrphans(command process) {
	if adopts {
		command = process{}
	}
	const enough = 3 // One listing can miss a process whose parent has just forked and exited.
	for self, emptyInARow := syscall.Getpid(), 0; emptyInARow < enough; time.Sleep(sweep) {
		all, _ := processes()
		orphans := family(withoutOlderChildren(all, self, c.started), self, command)
		emptyInARow++
		if len(signalEach(orphans, syscall.SIGKILL)) > 0 {
			emptyInARow = 0
		}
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
	c.killWatchdog()
}

func (c *Command) killWatchdog() {
	select {
	case <-c.exited: // Another process may have its ID.
	default:
		_ = c.cmd.Process.Kill()
	}
}

// Extend tells the watchdog that the lease was renewed.
func (c *Command) Extend(validUntil boottime.Instant) {
	until, _ := validUntil.SinceBoot()
	c.send(order{ValidUntil: until})
}

// Signal passes sig on to the command. If the terminal has sent sig to the whole job, a command in that job does not get it again.
func (c *Command) Signal(sig syscall.Signal, hasReachedJob bool) {
	c.send(order{Signal: sig, HasReachedJob: hasReachedJob})
}

// Stop begins a planned stop. The command gets SIGTERM, and what it leaves behind gets SIGTERM when it has ended. After the grace, all
// get SIGKILL.
func (c *Command) Stop() { c.send(order{Stop: true}) }

// Kill ends the command and all processes that it started at once, because another machine may have the lease.
//
// Both this process and the watchdog kill them, because the watchdog may hang. A watchdog that adopts orphans is killed last: while it
// lives, its descendants are exactly the processes of the command.
func (c *Command) Kill() {
	c.lost.Store(true)
	c.Extend(boottime.Now())
	for begin := time.Now(); adopts && time.Since(begin) < patience; time.Sleep(sweep) {
		all, _ := processes()
		select {
		case <-c.exited:
			return
		default:
			signalEach(family(all, c.cmd.Process.Pid, process{}), syscall.SIGKILL)
			_ = c.cmd.Process.Signal(syscall.SIGCONT) // A stopped watchdog cannot exit.
		}
	}
	c.killWatchdog()
}

// Done returns a channel that is closed when all processes of the command have ended.
func (c *Command) Done() <-chan struct{} { return c.done }

// Result returns how the command has ended. Call it after Done.
func (c *Command) Result() Result { return c.result }
