//go:build linux || darwin

package watchdog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ndyakov/go-redlock/internal/boottime"
)

// Name is the name of the watchdog in the process list. A program that is started with this name must call Main.
const Name = "lease-watchdog"

// guard is the watchdog.
type guard struct {
	schedule

	command process
	result  *Result // result is nil until the command has ended.
	stopped bool    // A planned stop began while the command ran.

	// terminated has the processes that got SIGTERM. The watchdog sends no second one, at which many programs abandon their work.
	terminated map[int]bool

	// leftovers has the names of the processes that were signalled after the command had ended.
	leftovers map[int]string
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
	g := &guard{terminated: make(map[int]bool), leftovers: make(map[int]string)}
	g.schedule = newSchedule(time.Duration(numbers[2]), time.Duration(numbers[3]), (<-orders).ValidUntil)

	tell := json.NewEncoder(conn)
	if sinceBoot() >= g.lossAt() {
		// Too little of the lease is left, so the command does not start.
		g.result = &Result{Code: 128 + int(syscall.SIGTERM), Signal: syscall.SIGTERM}
		g.isLost = true
	} else if g.start(args[len(numbers):], numbers[1]) {
		_ = tell.Encode(report{Pid: g.command.pid, Group: g.command.group}) // If redlock has ended, receive closes orders.
		g.watch(orders)
	}
	g.result.Lost, g.result.Stopped, g.result.Leftovers = g.isLost, g.stopped, g.leftovers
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
		if hasChildren := reap(g.ended); g.result != nil && !g.hasLeftovers(hasChildren) {
			return
		}
		now := sinceBoot()
		g.enforce(now)
		select {
		case o, ok := <-orders:
			if !ok { // redlock is gone, so nobody renews the lease.
				orders, o.Stop = nil, true
			}
			g.obey(o)
		case <-children:
		case <-time.After(g.pause(now)):
		}
	}
}

// hasLeftovers reports whether a process is left that the watchdog may end. A listing is not atomic: it misses a process whose parent has
// just forked and exited. So an empty listing counts only if the kernel knows of no child either.
func (g *guard) hasLeftovers(hasChildren bool) bool {
	listed := g.family()
	if len(listed) == 0 {
		return hasChildren
	}
	return slices.ContainsFunc(listed, process.maySignal)
}

func (g *guard) obey(o order) {
	if o.ValidUntil != 0 {
		g.validUntil = o.ValidUntil
	}
	if o.Stop {
		g.beginGrace(sinceBoot())
	}
	if g.result != nil {
		return
	}
	if o.Stop {
		g.stopped = true
		g.terminate([]process{g.command})
	}
	if o.Signal != 0 && !(o.HasReachedJob && g.isCommandInJob()) {
		_ = syscall.Kill(g.command.pid, o.Signal)
	}
	if o.Signal == syscall.SIGTERM {
		g.terminated[g.command.pid] = true
	}
}

// isCommandInJob reports whether the command is still in the process group of redlock. A program such as timeout makes its own.
func (g *guard) isCommandInJob() bool {
	group, err := syscall.Getpgid(g.command.pid)
	return err == nil && group == g.command.group && !g.command.leadsGroup()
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
	g.endedAt = sinceBoot()
}

// enforce sends the signals that are due.
func (g *guard) enforce(now time.Duration) {
	terminates, kills := g.advance(now)
	if terminates {
		g.terminate(g.family())
	}
	if kills {
		// The group is killed first, because a busy machine needs time to list the processes.
		if g.command.leadsGroup() && g.result == nil {
			_ = syscall.Kill(-g.command.group, syscall.SIGKILL)
		}
		g.noteLeftovers(signalEach(g.family(), syscall.SIGKILL))
	}
}

// terminate sends SIGTERM to those of the processes that have not had it.
func (g *guard) terminate(targets []process) {
	targets = slices.DeleteFunc(targets, func(p process) bool { return g.terminated[p.pid] })
	reached := signalEach(targets, syscall.SIGTERM)
	signalEach(reached, syscall.SIGCONT) // A stopped process handles SIGTERM only when it continues.
	for _, p := range reached {
		g.terminated[p.pid] = true
	}
	g.noteLeftovers(reached)
}

func (g *guard) noteLeftovers(signalled []process) {
	if g.result == nil {
		return
	}
	for _, p := range signalled {
		g.leftovers[p.pid] = p.name
	}
}

// family returns the command and all processes that it started, as far as they still run.
func (g *guard) family() []process {
	all, err := processes()
	switch {
	case err != nil && g.result == nil:
		return []process{g.command}
	case err != nil:
		return nil
	case g.result != nil && !g.command.keepsNumber(all):
		g.command = process{}
	}
	return family(all, syscall.Getpid(), g.command)
}

func sinceBoot() time.Duration {
	d, _ := boottime.Now().SinceBoot()
	return d
}
