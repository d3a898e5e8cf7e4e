//go:build linux || darwin

package watchdog

import (
	"errors"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// ReapOrphans removes every child of this process that ends, until stop is called. The first process of a container gets the orphans
// of all others as children, and they would stay as zombies. Meanwhile package os/exec may miss the exit status of a child.
func ReapOrphans() (stop func()) {
	ended := make(chan os.Signal, 1)
	ended <- syscall.SIGCHLD // A child may have ended already.
	signal.Notify(ended, syscall.SIGCHLD)
	var reaping sync.WaitGroup
	reaping.Go(func() {
		for range ended {
			reap(func(int, syscall.WaitStatus) {})
		}
	})
	return func() {
		signal.Stop(ended)
		close(ended)
		reaping.Wait()
	}
}

// reap calls ended for every child that has ended, and reports whether others still run.
func reap(ended func(pid int, status syscall.WaitStatus)) (hasChildren bool) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil || pid == 0:
			return err == nil
		default:
			ended(pid, status)
		}
	}
}
