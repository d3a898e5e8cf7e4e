// Command redlock elects one machine that runs a program, in any language, and shows who leads.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	if runWatchdog() {
		return
	}
	ctx, laterSignals := untilSignal()
	os.Exit(execute(ctx, laterSignals, os.Args[1:], os.Stdout, os.Stderr))
}

// interruption is the cause with which a signal ends the context of redlock. It wraps the exit status that a shell would return.
type interruption struct{ signal syscall.Signal }

func (i interruption) Error() string { return i.signal.String() }
func (i interruption) Unwrap() error { return exitStatus(128 + int(i.signal)) }

// endAtNextSignal lets the next SIGINT or SIGTERM end the process at once when ctx has ended, for somebody who cannot wait.
func endAtNextSignal(ctx context.Context) {
	context.AfterFunc(ctx, func() { signal.Reset(os.Interrupt, syscall.SIGTERM) })
}

// untilSignal returns a context that ends with the first SIGINT or SIGTERM. Its cause is an interruption. The channel
// delivers the later signals, and must not be read before the context has ended.
func untilSignal() (context.Context, <-chan os.Signal) {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		sig, _ := (<-signals).(syscall.Signal)
		cancel(interruption{sig})
	}()
	return ctx, signals
}
