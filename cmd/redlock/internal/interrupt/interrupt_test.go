//go:build linux || darwin

package interrupt

import (
	"context"
	"os"
	"syscall"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
)

func TestSignalThatNoCommandHasReadEndsRedlock(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	router, signals := &Router{cancel: cancel}, make(chan os.Signal, 2)
	restore := router.Divert(signals)
	signals <- syscall.SIGUSR1
	if router.route(syscall.SIGTERM); ctx.Err() != nil {
		t.Fatal("a signal for the command has ended the context")
	}
	if restore(); exit.Code(context.Cause(ctx)) != 128+int(syscall.SIGTERM) {
		t.Errorf("the cause is %v", context.Cause(ctx))
	}
}
