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
			all = append(all, process{int(i.Proc.P_pid), int(i.Eproc.Ppid), int(i.Eproc.Pgid)})
		}
	}
	return all, nil
}

const adopts = false

func adoptOrphans() error                { return nil } // macOS gives orphans to launchd.
func rename(string)                      {}
func self() (string, error)              { return os.Executable() }
func dieWithParent(*syscall.SysProcAttr) {}
