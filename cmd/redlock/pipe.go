package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"
)

// errPipeClosed has the exit code of a process that SIGPIPE has ended.
const errPipeClosed = exitStatus(128 + int(syscall.SIGPIPE))

// catchClosedPipes makes a write to a closed pipe fail until release is called. Otherwise it ends the process, and a lease stays
// until it expires. SIGPIPE is not ignored, because a command would inherit that.
func catchClosedPipes() (release func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGPIPE)
	return func() { signal.Stop(signals) }
}

// watchedPipe notices that its reader has gone. SIGPIPE cannot tell that, because a closed connection raises it too.
type watchedPipe struct {
	io.Writer
	closed     context.Context
	markClosed context.CancelFunc
}

func watchPipe(w io.Writer) *watchedPipe {
	closed, markClosed := context.WithCancel(context.Background())
	return &watchedPipe{w, closed, markClosed}
}

func (p *watchedPipe) Write(text []byte) (int, error) {
	n, err := p.Writer.Write(text)
	if errors.Is(err, syscall.EPIPE) {
		p.markClosed()
	}
	return n, err
}

// whileOpen runs a service that holds a lease, and stops it in order where SIGPIPE would have ended it at once.
func (p *watchedPipe) whileOpen(ctx context.Context, serve func(context.Context) error) error {
	catchClosedPipes() // This lasts until the process ends, because its last message must not change the exit code.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(p.closed, func() { cancel(errPipeClosed) })()
	err := serve(ctx)
	if errors.Is(context.Cause(ctx), errPipeClosed) {
		return errPipeClosed
	}
	return err
}
