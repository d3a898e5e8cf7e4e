// Package interrupt turns signals and closed pipes into the end of a context, so that the command can release its lease before it exits.
package interrupt

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
)

// Signals end redlock in order. SIGQUIT is among them, because it is the stop signal of images such as that of nginx.
var Signals = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}

// Cause is the error with which a signal ends the context of redlock. It wraps the exit status that a shell would return.
type Cause struct{ Signal syscall.Signal }

func (i Cause) Error() string { return i.Signal.String() }
func (i Cause) Unwrap() error { return exit.Status(128 + int(i.Signal)) }

// EndAtNextSignal lets the next SIGINT or SIGTERM end the process at once when ctx has ended, for somebody who cannot wait.
func EndAtNextSignal(ctx context.Context) {
	context.AfterFunc(ctx, func() { signal.Reset(os.Interrupt, syscall.SIGTERM) })
}

// Router gives each of the Signals to one receiver: the command of redlock run while there is one, and otherwise
// the context of redlock.
type Router struct {
	cancel context.CancelCauseFunc

	mu      sync.Mutex
	command chan<- os.Signal // command is nil while no command runs.
}

// UntilSignal returns a context that the router ends, with a Cause. The router works until the process ends.
func UntilSignal() (context.Context, *Router) {
	ctx, cancel := context.WithCancelCause(context.Background())
	r := &Router{cancel: cancel}
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, Signals...)
	go func() {
		for sig := range signals {
			r.route(sig)
		}
	}()
	return ctx, r
}

func (r *Router) route(sig os.Signal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.command == nil {
		r.cancel(Cause{sig.(syscall.Signal)})
		return
	}
	select {
	case r.command <- sig:
	default: // Package signal also drops a signal for a full channel.
	}
}

// Divert sends the signals to a channel until restore is called. Those that are unread then end the context, so none gets lost.
func (r *Router) Divert(to chan os.Signal) (restore func()) {
	r.setCommand(to)
	return func() {
		r.setCommand(nil)
		for range len(to) {
			if sig := <-to; slices.Contains(Signals, sig) {
				r.route(sig)
			}
		}
	}
}

func (r *Router) setCommand(command chan<- os.Signal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.command = command
}
