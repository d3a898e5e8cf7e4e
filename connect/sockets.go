package connect

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/redis/go-redis/v9"
)

// sockets are the open sockets of a Connection. It closes them itself, because Close of a go-redis v9.19 client waits for ever
// while a command waits for a silent server.
type sockets struct {
	open   sync.Map // of *socket
	closed atomic.Bool
}

type rawConn interface {
	net.Conn
	syscall.Conn
}

type socket struct {
	rawConn
	of *sockets
}

func (all *sockets) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	s := &socket{conn.(rawConn), all}
	if all.open.Store(s, nil); all.closed.Load() {
		_ = s.Close()
		return nil, redis.ErrClosed
	}
	return s, nil
}

func (s *socket) Close() error {
	if _, open := s.of.open.LoadAndDelete(s); !open {
		return nil
	}
	return s.rawConn.Close()
}

func (all *sockets) close() {
	all.closed.Store(true)
	for s := range all.open.Range {
		_ = s.(*socket).Close()
	}
}
