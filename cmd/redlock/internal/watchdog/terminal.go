//go:build linux || darwin

package watchdog

import (
	"os/exec"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// withTerminal calls use with the controlling terminal of this process, if it has one.
func withTerminal(use func(tty int)) {
	if tty, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NOCTTY, 0); err == nil {
		defer unix.Close(tty)
		use(tty)
	}
}

// HasTerminal reports whether this process has a controlling terminal.
func HasTerminal() (has bool) {
	withTerminal(func(int) { has = true })
	return has
}

// IsForeground reports whether the signals of a terminal go to the process group of this process.
func IsForeground() (is bool) {
	withTerminal(func(tty int) {
		foreground, err := unix.IoctlGetInt(tty, unix.TIOCGPGRP)
		is = err == nil && foreground == syscall.Getpgrp()
	})
	return is
}

// saveModes returns the modes of the terminal, such as its echo, or nil. If the standard output is a pipe, the modes may be those of a
// pager, and are not saved.
func saveModes() *term.State {
	if !IsForeground() {
		return nil
	}
	modes, _ := term.GetState(unix.Stdout)
	return modes
}

// restoreModes undoes what a killed editor or shell could not undo.
func restoreModes(modes *term.State) {
	if modes != nil && IsForeground() {
		_ = term.Restore(unix.Stdout, modes)
	}
}

// reclaimTerminal takes the foreground back from a process group that has ended, such as that of a killed shell. Otherwise the next
// command that reads the terminal would stop the whole job, including redlock.
func reclaimTerminal(tty int) {
	job := syscall.Getpgrp()
	foreground, err := unix.IoctlGetInt(tty, unix.TIOCGPGRP)
	if err != nil || foreground == job || foreground == 0 || job == 0 { // A group outside this PID namespace has the number 0.
		return
	}
	all, err := processes()
	if err != nil || slices.ContainsFunc(all, func(p process) bool { return p.group == foreground }) {
		return
	}
	program, err := self()
	if err != nil {
		return
	}
	// A process in the background must block SIGTTOU to set the foreground, and Go does so only while it starts a child. The child is
	// a watchdog without arguments, which exits at once.
	child := exec.Cmd{Path: program, Args: []string{Name}, SysProcAttr: &syscall.SysProcAttr{Foreground: true, Ctty: tty, Pgid: job}}
	_ = child.Run()
}
