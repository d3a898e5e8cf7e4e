//go:build unix

// Command pause holds the namespaces of a Pod. If the Pod's containers share processes it is their init, and reaps orphans.
package main

import (
	"os"
	"os/signal"
	"syscall"
)

func main() {
	end := make(chan os.Signal, 1)
	signal.Notify(end, syscall.SIGTERM, syscall.SIGINT)
	exited := make(chan os.Signal, 1)
	signal.Notify(exited, syscall.SIGCHLD)

	for {
		reap()
		select {
		case <-end:
			return
		case <-exited:
		}
	}
}

// reap collects every child that has exited, since one SIGCHLD may stand for several.
func reap() {
	for {
		pid, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil)
		if pid <= 0 && err != syscall.EINTR {
			return
		}
	}
}
