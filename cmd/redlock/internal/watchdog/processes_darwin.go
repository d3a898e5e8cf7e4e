package watchdog

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

const zombie = 5 // macOS calls this state SZOMB.

// processes lists all processes that run.
func processes() (all []process, err error) {
	infos, err := unix.SysctlKinfoProcSlice("kern.proc.all")
	if err != nil {
		return nil, fmt.Errorf("cannot list the processes: %w", err)
	}
	for _, i := range infos {
		if i.Proc.P_stat != zombie {
			all = append(all, process{
				pid: int(i.Proc.P_pid), parent: int(i.Eproc.Ppid), group: int(i.Eproc.Pgid),
				name: unix.ByteSliceToString(i.Proc.P_comm[:]), started: i.Proc.P_starttime.Nano(),
			})
		}
	}
	return all, nil
}

// startOf returns when a process started, or 0.
func startOf(pid int) int64 {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil {
		return 0
	}
	return info.Proc.P_starttime.Nano()
}

const adopts = false

// LastSignal is the highest number of a signal.
const LastSignal = syscall.SIGUSR2

func adoptOrphans() error                { return nil } // macOS gives orphans to launchd.
func rename(string)                      {}
func self() (string, error)              { return os.Executable() }
func dieWithParent(*syscall.SysProcAttr) {}
