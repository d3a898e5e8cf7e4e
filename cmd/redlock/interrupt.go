package main

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
)

// interruptingSignals end redlock in order. SIGQUIT is among them, because it is the stop signal of images such as that of nginx.
var interruptingSignals = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}

// interruption is the cause with which a signal ends the context of redlock. It wraps the exit status that a shell would return.
type interruption struct{ signal syscall.Signal }

func (i interruption) Error() string { return i.signal.String() }
func (i interruption) Unwrap() error { return exitStatus(128 + int(i.signal)) }

// endAtNextSignal lets the next SIGINT or SIGTERM end the process at once when ctx has ended, for somebody who cannot wait.
func endAtNextSignal(ctx context.Context) {
	context.AfterFunc(ctx, func() { signal.Reset(os.Interrupt, syscall.SIGTERM) })
}

// signalRouter gives each of the interruptingSignals to one receiver: the command of redlock run while there is one, and otherwise
// the context of redlock.
type signalRouter struct {
	cancel context.CancelCauseFunc

	mu      sync.Mutex
	command chan<- os.Signal // command is nil while no command runs.
}

// untilSignal returns a context that the router ends, with an interruption as its cause. The router works until the process ends.
func untilSignal() (context.Context, *signalRouter) {
	ctx, cancel := context.WithCancelCause(context.Background())
	r := &signalRouter{cancel: cancel}
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, interruptingSignals...)
	go func() {
		for sig := range signals {
			r.route(sig)
		}
	}()
	return ctx, r
}

func (r *signalRouter) route(sig os.Signal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.command == nil {
		r.cancel(interruption{sig.(syscall.Signal)})
		return
	}
	select {
	case r.command <- sig:
	default: // Package signal also drops a signal for a full channel.
	}
}

// divert sends the signals to a channel until restore is called. Those that are unread then end the context, so none gets lost.
func (r *signalRouter) divert(to chan os.Signal) (restore func()) {
	r.setCommand(to)
	return func() {
		r.setCommand(nil)
		for range len(to) {
			if sig := <-to; slices.Contains(interruptingSignals, sig) {
				r.route(sig)
			}
		}
	}
}

func (r *signalRouter) setCommand(command chan<- os.Signal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.command = command
}
