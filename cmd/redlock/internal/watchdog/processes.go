//go:build linux || darwin

package watchdog

import (
	"slices"
	"syscall"
)

// process is a process on this machine.
type process struct {
	pid, parent, group int

	name    string // name is that of the program. Its arguments could contain a password.
	started int64  // started is a time in the unit of the system.
}

// leadsGroup reports whether p has a process group of its own.
func (p process) leadsGroup() bool { return p.pid != 0 && p.pid == p.group }

// maySignal reports false for a process of another user. It reports true for one that has just ended, and so may have left a child.
func (p process) maySignal() bool { return syscall.Kill(p.pid, 0) != syscall.EPERM }

// keepsNumber reports whether the kernel gives the pid of p, which was reaped, to no other process: its group still has members.
func (p process) keepsNumber(all []process) bool {
	return p.leadsGroup() && slices.ContainsFunc(all, func(other process) bool { return other.group == p.group })
}

// family returns the processes that descend from root, without root itself, and the command, which may have lost its parent, with its
// process group if that is its own.
func family(all []process, root int, command process) (members []process) {
	children := make(map[int][]process)
	for _, p := range all {
		children[p.parent] = append(children[p.parent], p)
	}
	found := make(map[int]bool)
	var add func(p process)
	add = func(p process) {
		if p.pid == root || found[p.pid] {
			return
		}
		found[p.pid] = true
		members = append(members, p)
		for _, child := range children[p.pid] {
			add(child)
		}
	}
	for _, child := range children[root] {
		add(child)
	}
	for _, p := range all {
		if p.group == command.group && (command.leadsGroup() || command.pid != 0 && p.pid == command.pid) {
			add(p)
		}
	}
	return members
}

// withoutOlderChildren removes the children of parent that started before a time. What descends from them is then no longer in the
// family of parent.
func withoutOlderChildren(all []process, parent int, than int64) []process {
	return slices.DeleteFunc(all, func(p process) bool { return p.parent == parent && p.started < than })
}

// signalEach sends sig to the processes, and returns those that got it. It cannot signal processes of other users.
func signalEach(targets []process, sig syscall.Signal) (reached []process) {
	for _, p := range targets {
		if syscall.Kill(p.pid, sig) == nil {
			reached = append(reached, p)
		}
	}
	return reached
}
