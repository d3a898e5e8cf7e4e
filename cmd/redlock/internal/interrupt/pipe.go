package interrupt

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
)

// errPipeClosed has the exit code of a process that SIGPIPE has ended.
const errPipeClosed = exit.Status(128 + int(syscall.SIGPIPE))

// CatchClosedPipes makes a write to a closed pipe fail until release is called. Otherwise it ends the process, and a lease stays
// until it expires. SIGPIPE is not ignored, because a command would inherit that.
func CatchClosedPipes() (release func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGPIPE)
	return func() { signal.Stop(signals) }
}

// Pipe notices that its reader has gone. SIGPIPE cannot tell that, because a closed connection raises it too.
type Pipe struct {
	io.Writer
	closed     context.Context
	markClosed context.CancelFunc
}

func WatchPipe(w io.Writer) *Pipe {
	closed, markClosed := context.WithCancel(context.Background())
	return &Pipe{w, closed, markClosed}
}

func (p *Pipe) Write(text []byte) (int, error) {
	n, err := p.Writer.Write(text)
	if errors.Is(err, syscall.EPIPE) {
		p.markClosed()
	}
	return n, err
}

// WhileOpen runs a service that holds a lease, and stops it in order where SIGPIPE would have ended it at once.
func (p *Pipe) WhileOpen(ctx context.Context, serve func(context.Context) error) error {
	CatchClosedPipes() // This lasts until the process ends, because its last message must not change the exit code.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(p.closed, func() { cancel(errPipeClosed) })()
	err := serve(ctx)
	if errors.Is(context.Cause(ctx), errPipeClosed) {
		return errPipeClosed
	}
	return err
}
