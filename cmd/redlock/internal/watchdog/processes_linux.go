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
		if p, ok := readProcess(pid); ok {
			all = append(all, p)
		}
	}
	return all, nil
}

// readProcess returns false for a process that has ended.
func readProcess(pid int) (p process, ok bool) {
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return p, false
	}
	return parseStat(pid, stat)
}

// startOf returns when a process started, or 0.
func startOf(pid int) int64 {
	p, _ := readProcess(pid)
	return p.started
}

// parseStat reads "pid (name) state parent group ...". The name may contain anything. It returns false for a process that has
// ended, but has not been reaped.
func parseStat(pid int, stat []byte) (p process, ok bool) {
	const parent, group, threads, started = 1, 2, 17, 19 // These are positions among the fields after the name.
	nameStart, nameEnd := bytes.IndexByte(stat, '(')+1, bytes.LastIndexByte(stat, ')')
	if nameEnd < nameStart {
		return p, false
	}
	fields := bytes.Fields(stat[nameEnd+1:])
	number := func(field int) (n int64) {
		if field < len(fields) {
			n, _ = strconv.ParseInt(string(fields[field]), 10, 64)
		}
		return n
	}
	// A process is in state Z as soon as its first thread has ended, although other threads may still run.
	if len(fields) < 3 || fields[0][0] == 'X' || fields[0][0] == 'Z' && number(threads) <= 1 {
		return p, false
	}
	return process{
		pid: pid, parent: int(number(parent)), group: int(number(group)),
		name: string(stat[nameStart:nameEnd]), started: number(started),
	}, true
}

// LastSignal is the highest number of a signal.
const LastSignal = syscall.Signal(64)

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
