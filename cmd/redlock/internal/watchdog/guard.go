//go:build linux || darwin

package watchdog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ndyakov/go-redlock/internal/boottime"
)

// Name is the name of the watchdog in the process list. A program that is started with this name must call Main.
const Name = "lease-watchdog"

const (
	tick  = 100 * time.Millisecond // The clock is checked this often, because timers stop while the machine is suspended.
	sweep = 10 * time.Millisecond  // Processes that must end are checked this often at first.
	tail  = time.Second            // Processes that outlast the command get this time to end by themselves.

	never = time.Duration(math.MaxInt64 / 2)
)

// guard is the watchdog. Points of time are durations since boot.
type guard struct {
	lease time.Duration // The lease ends this long after a renewal.
	grace time.Duration // SIGKILL follows SIGTERM by this time, unless the lease requires it sooner.

	command process
	result  *Result // result is nil until the command has ended.
	lost    bool    // The command was told to end because the lease was not renewed.

	validUntil time.Duration // The lease is valid until this time.
	stopAt     time.Duration // At this time the command must end for a reason other than the lease.
	warned     bool          // SIGTERM has been sent.
}

// Main runs the watchdog. It returns when all processes of the command have ended.
func Main() {
	runtime.LockOSThread() // The command dies with the thread that has started it, so that thread must stay.
	rename(Name)
	holdSignals()
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "redlock: watchdog:", err)
		os.Exit(1)
	}
}

// holdSignals makes the watchdog ignore the signals that end a job or a service, because it must outlive the command. The command
// does not inherit this.
func holdSignals() {
	for sig := syscall.Signal(1); sig < 32; sig++ {
		if sig != syscall.SIGCHLD && !signal.Ignored(sig) {
			signal.Notify(make(chan os.Signal, 1), sig)
		}
	}
}

// run takes the arguments that Start gives: the number of the socket's descriptor, the process group of redlock, the
// durations of guard, and the command.
func run(args []string) error {
	numbers := make([]int, 4)
	if len(args) <= len(numbers) {
		return errors.New("it is started by redlock run, not by hand")
	}
	for i := range numbers {
		var err error
		if numbers[i], err = strconv.Atoi(args[i]); err != nil {
			return err
		}
	}
	unix.CloseOnExec(numbers[0])
	file := os.NewFile(uintptr(numbers[0]), "redlock")
	conn, err := net.FileConn(file)
	_ = file.Close()
	if err != nil {
		return err
	}
	orders := make(chan order)
	go receive(conn, orders)
	g := &guard{lease: time.Duration(numbers[2]), grace: time.Duration(numbers[3]), validUntil: (<-orders).ValidUntil, stopAt: never}

	tell := json.NewEncoder(conn)
	if warnAt, _ := g.deadlines(); sinceBoot() >= warnAt {
		// Too little of the lease is left, so the command does not start.
		g.result = &Result{Code: 128 + int(syscall.SIGTERM), Signal: syscall.SIGTERM}
		g.lost = true
	} else if g.start(args[len(numbers):], numbers[1]) {
		_ = tell.Encode(report{Pid: g.command.pid, Group: g.command.group}) // If redlock has ended, receive closes orders.
		g.watch(orders)
	}
	g.result.Lost = g.lost
	_ = tell.Encode(report{Result: g.result})
	return conn.Close()
}

// receive sends the orders of redlock to a channel, and closes it when redlock has ended.
func receive(conn net.Conn, orders chan<- order) {
	defer close(orders)
	from := json.NewDecoder(conn)
	for {
		var o order
		if from.Decode(&o) != nil {
			return
		}
		orders <- o
	}
}

// start starts the command, and returns false if that fails. With a terminal the command joins the job of redlock, so that it gets
// the signals of the terminal and works in a pipeline.
func (g *guard) start(args []string, job int) bool {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if HasTerminal() {
		cmd.SysProcAttr.Pgid = job
	}
	dieWithParent(cmd.SysProcAttr)
	err := adoptOrphans()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		g.result = &Result{Code: 126, Error: err.Error()}
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			g.result.Code = 127
		}
		return false
	}
	g.command = process{pid: cmd.Process.Pid, group: cmp.Or(cmd.SysProcAttr.Pgid, cmd.Process.Pid)}
	return true
}

// watch returns when the command and all processes that it started have ended.
func (g *guard) watch(orders <-chan order) {
	children := make(chan os.Signal, 1)
	signal.Notify(children, syscall.SIGCHLD)
	for {
		reap(g.ended)
		if g.result != nil && g.signal(0) == 0 {
			return
		}
		select {
		case o, ok := <-orders:
			if !ok { // redlock is gone, so nobody renews the lease.
				orders, o.Stop = nil, true
			}
			g.obey(o)
		case <-children:
		case <-time.After(g.enforce(sinceBoot())):
		}
	}
}

func (g *guard) obey(o order) {
	if o.ValidUntil != 0 {
		g.validUntil = o.ValidUntil
	}
	if o.Stop {
		g.stopAt = min(g.stopAt, sinceBoot())
	}
	if o.Signal != 0 && g.result == nil {
		_ = syscall.Kill(g.command.pid, o.Signal)
	}
}

// ended is called for every child that has ended: the command, or an adopted orphan.
func (g *guard) ended(pid int, status syscall.WaitStatus) {
	if pid != g.command.pid {
		return
	}
	g.result = &Result{Code: status.ExitStatus()}
	if status.Signaled() {
		g.result = &Result{Code: 128 + int(status.Signal()), Signal: status.Signal()}
	}
	g.stopAt, g.warned = min(g.stopAt, sinceBoot()+tail), false
}

// enforce sends the signals that are due, and returns the time until the next check.
func (g *guard) enforce(now time.Duration) time.Duration {
	warnAt, killAt := g.deadlines()
	switch {
	case now >= killAt:
		g.lost = g.lost || g.result == nil && killAt < g.stopAt+g.grace
		// The group is killed first, because a busy machine needs time to list the processes.
		if g.command.leadsGroup() && g.result == nil {
			_ = syscall.Kill(-g.command.group, syscall.SIGKILL)
		}
		g.signal(syscall.SIGKILL)
		return g.sweepAfter(now - killAt)
	case now >= warnAt && !g.warned:
		g.lost = g.lost || g.result == nil && warnAt < g.stopAt
		g.warned = true
		g.signal(syscall.SIGTERM)
		g.signal(syscall.SIGCONT) // A stopped process handles SIGTERM only when it continues.
	}
	if g.result != nil {
		return g.sweepAfter(now - warnAt + tail)
	}
	if g.warned {
		return min(killAt-now, tick)
	}
	return min(warnAt-now, tick)
}

// sweepAfter returns the time until the next check for processes that should have ended. It grows with the delay, because checks are
// expensive and some processes never end.
func (g *guard) sweepAfter(late time.Duration) time.Duration { return min(max(sweep, late/10), tick) }

// deadlines returns when SIGTERM and SIGKILL are due. The last tenth of the lease is reserved for the processes to end, even on a
// busy machine.
func (g *guard) deadlines() (warnAt, killAt time.Duration) {
	return min(g.validUntil-g.lease/3, g.stopAt), min(g.validUntil-g.lease/10, g.stopAt+g.grace)
}

func (g *guard) signal(sig syscall.Signal) int {
	all, err := processes()
	if err != nil {
		if g.result == nil {
			_ = syscall.Kill(g.command.pid, sig)
		}
		return 0
	}
	if g.result != nil && !g.command.keepsNumber(all) {
		g.command = process{}
	}
	return signalFamily(all, g.command, sig)
}

func sinceBoot() time.Duration {
	d, _ := boottime.Now().SinceBoot()
	return d
}

// HasTerminal reports whether this process has a controlling terminal.
func HasTerminal() bool {
	tty, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NOCTTY, 0)
	if err == nil {
		_ = unix.Close(tty)
	}
	return err == nil
}
