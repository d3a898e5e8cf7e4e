package watchdog

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// processes lists all processes that run.
func processes() (all []process, err error) {
	dir, err := os.Open("/proc")
	if err != nil {
		return nil, fmt.Errorf("cannot list the processes: %w", err)
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return nil, fmt.Errorf("cannot list the processes: %w", err)
	}
	for _, name := range names {
		pid, err := strconv.Atoi(name)
		if err != nil {
			continue
		}
		stat, err := os.ReadFile("/proc/" + name + "/stat")
		if err != nil {
			continue // The process has ended.
		}
		if p, ok := parseStat(pid, stat); ok {
			all = append(all, p)
		}
	}
	return all, nil
}

// parseStat reads "pid (name) state parent group ...". The name may contain anything. It returns false for a process that has
// ended, but has not been reaped.
func parseStat(pid int, stat []byte) (p process, ok bool) {
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	threads := 0
	if len(fields) > 17 { // Field 17 is the number of threads.
		threads, _ = strconv.Atoi(string(fields[17]))
	}
	// A process is in state Z as soon as its first thread has ended, although other threads may still run.
	if len(fields) < 3 || fields[0][0] == 'X' || fields[0][0] == 'Z' && threads <= 1 {
		return p, false
	}
	parent, _ := strconv.Atoi(string(fields[1]))
	group, _ := strconv.Atoi(string(fields[2]))
	return process{pid, parent, group}, true
}

// adopts says that adoptOrphans works: all processes of a command then descend from this one, even if their parents have ended.
const adopts = true

// adoptOrphans makes this process the new parent of descendants whose parent has ended, so that it can find them.
func adoptOrphans() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("cannot adopt orphans: %w", err)
	}
	return nil
}

// rename changes the name of this process in the process list, so that a signal to all processes named redlock does not reach the
// watchdog.
func rename(name string) { _ = os.WriteFile("/proc/self/comm", []byte(name), 0) }

// self returns the path of the running program, even if its file was replaced.
func self() (string, error) { return "/proc/self/exe", nil }

// dieWithParent makes the kernel kill the command when the thread that started it ends.
func dieWithParent(a *syscall.SysProcAttr) { a.Pdeathsig = syscall.SIGKILL }
