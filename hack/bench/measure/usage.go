package measure

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// cpuTime returns the user and system time of the process.
func cpuTime() time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		return 0
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// peakMemory returns the largest resident size that the process has had.
func peakMemory() float64 {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		return 0
	}
	if runtime.GOOS == "darwin" { // in bytes there, and in KiB elsewhere
		return float64(r.Maxrss)
	}
	return float64(r.Maxrss) * 1024
}

// liveMemory returns the live heap and the stacks. A garbage collection shrinks stacks only by half, and the contents of a pool
// survive one.
func liveMemory() float64 {
	for range 4 {
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

// idleCommands returns the number of commands that Redis executes in the time of Idle, including those of scripts.
func idleCommands(ctx context.Context, t Task) (float64, error) {
	client := redis.NewClient(&redis.Options{Addr: t.Addr})
	defer client.Close()
	count := func() (float64, error) {
		info := client.InfoMap(ctx, "stats")
		if err := info.Err(); err != nil {
			return 0, err
		}
		return strconv.ParseFloat(info.Item("Stats", "total_commands_processed"), 64)
	}
	before, err := count()
	if err != nil {
		return 0, err
	}
	time.Sleep(t.Idle)
	after, err := count()
	return after - before - 1, err // INFO counts itself
}

// warmUp opens the connections, and starts as many goroutines as there will be. What remains of them belongs to no election.
func warmUp(goroutines int, use func(name string) error) {
	var wg sync.WaitGroup
	all := make(chan struct{})
	for i := range goroutines {
		wg.Go(func() {
			<-all
			if i < 2*contender.PoolSize {
				_ = use(fmt.Sprint("warm-up-", i)) // what fails here fails again where it counts
			}
		})
	}
	close(all)
	wg.Wait()
}
