package leftover

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// RecoveryTime is how long a process may stay above its Bounds after a fault.
const RecoveryTime = 40 * time.Second

// Usage is what a process holds. Only Linux shows files and connections.
type Usage struct {
	Files       int
	Goroutines  int
	Connections map[string]int // The key is the address of the server.
}

// Bounds limits a Usage.
type Bounds struct {
	// Connections is the limit for each server.
	Connections int
	// OtherFiles limits the open files that are not connections, such as sockets that the server has closed.
	OtherFiles int
	Goroutines int
}

// The limits for connections are those of docs/benchmarks.md#the-load-on-redis.
var (
	OneElection = Bounds{Connections: 12, OtherFiles: 40, Goroutines: 60}
	ManyLeases  = Bounds{Connections: 33, OtherFiles: 50, Goroutines: 400}
)

// Excess returns an error that names each limit that u exceeds.
func (b Bounds) Excess(u Usage) (err error) {
	compare := func(what string, have, limit int) {
		if have > limit {
			err = errors.Join(err, fmt.Errorf("%d %s, want at most %d", have, what, limit))
		}
	}
	otherFiles := u.Files
	for server, n := range u.Connections {
		compare("connections to "+server, n, b.Connections)
		otherFiles -= n
	}
	compare("other open files", otherFiles, b.OtherFiles)
	compare("goroutines", u.Goroutines, b.Goroutines)
	return err
}

// Check fails the test unless a process is back within its bounds at most RecoveryTime after a fault has ended. It returns the last Usage.
func Check(tb testing.TB, who string, faultEnded time.Time, b Bounds, measure func() Usage) Usage {
	tb.Helper()
	for ; ; time.Sleep(time.Second) {
		isLate, u := time.Since(faultEnded) >= RecoveryTime, measure()
		err := b.Excess(u)
		if err == nil {
			return u
		}
		if isLate {
			tb.Errorf("%v after the fault, %s has %v", RecoveryTime, who, err)
			return u
		}
	}
}
