package measure

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"syscall"
	"time"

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

// warmUp opens the connections, and starts as many goroutines as there will be. What remains of them does not belong to a lease.
func warmUp(ctx context.Context, goroutines int, s contender.Session) {
	warmUpWith(goroutines, func(name string) error { return pair(ctx, s.Mutex(name)) })
}

func warmUpWith(goroutines int, use func(name string) error) {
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
