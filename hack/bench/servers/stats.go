package servers

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// Commands returns the number of commands that the server has executed, including those of scripts and this call.
func Commands(ctx context.Context, c *redis.Client) (int, error) {
	info, err := c.Info(ctx, "stats").Result()
	if err != nil {
		return 0, err
	}
	_, rest, found := strings.Cut(info, "total_commands_processed:")
	if !found {
		return 0, fmt.Errorf("INFO stats does not tell the commands")
	}
	number, _, _ := strings.Cut(rest, "\r\n")
	return strconv.Atoi(number)
}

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
