//go:build envtest

package baddays

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// address is a fixed address for whichever server is the primary, as a Service or a managed Redis has one.
type address struct {
	listener net.Listener
	primary  atomic.Pointer[redistest.Server] // for new connections
}

func newAddress(t *testing.T, primary *redistest.Server) *address {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	a := &address{listener: listener}
	a.primary.Store(primary)
	var group sync.WaitGroup
	group.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			group.Go(func() { a.forward(t.Context(), client) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		group.Wait()
	})
	return a
}

// forward copies in both directions until one side closes, or ctx ends.
func (a *address) forward(ctx context.Context, client net.Conn) {
	defer client.Close()
	server, err := net.DialTimeout("tcp", a.primary.Load().Addr(), time.Second)
	if err != nil {
		return
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	var group sync.WaitGroup
	group.Go(func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	})
	_, _ = io.Copy(client, server)
	_ = client.Close()
	group.Wait()
}
