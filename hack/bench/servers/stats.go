package servers

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// CPUTime returns the user and system time of processes and their finished children. It is known only on Linux.
func CPUTime(pids []int) (total time.Duration, known bool) {
	const tick = 10 * time.Millisecond // USER_HZ
	for _, pid := range pids {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			return 0, false
		}
		// utime, stime, cutime and cstime of proc(5). The name before them may contain spaces.
		for _, field := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))[11:15] {
			ticks, err := strconv.Atoi(field)
			if err != nil {
				return 0, false
			}
			total += time.Duration(ticks) * tick
		}
	}
	return total, len(pids) > 0
}
