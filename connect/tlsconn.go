package connect

import (
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

// peekTimeout is how long the pool may take to read data that has already arrived.
const peekTimeout = 10 * time.Millisecond

// tlsConn shows its socket to the pool of go-redis, which then drops an idle connection that the
// server has closed.
//
// The pool clears the deadline, and reads if the socket has data. That data may be for TLS alone,
// such as a session ticket, and the read would never return. So tlsConn bounds that read, and the
// pool drops the connection.
type tlsConn struct {
	net.Conn
	socket syscall.Conn
	// isInCheck lasts from the pool's check, the only caller of SetDeadline, until the next use.
	isInCheck atomic.Bool
}

func (c *tlsConn) SyscallConn() (syscall.RawConn, error) { return c.socket.SyscallConn() }

func (c *tlsConn) SetDeadline(t time.Time) error {
	c.isInCheck.Store(t.IsZero())
	return c.Conn.SetDeadline(t)
}

func (c *tlsConn) SetReadDeadline(t time.Time) error {
	c.isInCheck.Store(false)
	return c.Conn.SetReadDeadline(t)
}

func (c *tlsConn) Write(b []byte) (int, error) {
	c.isInCheck.Store(false) // A client without timeouts sets no deadline for the reply.
	return c.Conn.Write(b)
}

func (c *tlsConn) Read(b []byte) (int, error) {
	if c.isInCheck.Load() {
		_ = c.Conn.SetReadDeadline(time.Now().Add(peekTimeout))
		defer func() { _ = c.Conn.SetReadDeadline(time.Time{}) }()
	}
	return c.Conn.Read(b)
}
