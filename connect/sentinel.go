package connect

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

const minSentinelTimeout = 500 * time.Millisecond

// adaptiveTimeout decides how long a Sentinel may take to answer. To find the primary, go-redis asks one Sentinel twice, and then waits for
// the slowest of all Sentinels. So a silent Sentinel must fail quickly. The timeout grows only while the servers are known to be slow. An
// adaptiveTimeout is a hook of the client, and is safe for concurrent use.
type adaptiveTimeout struct {
	dialer      *dialer
	short, long time.Duration

	// slowest is the longest recent round trip. Each later round trip halves the value.
	slowest atomic.Int64
}

func (a *adaptiveTimeout) timeout() time.Duration {
	return min(max(2*time.Duration(a.slowest.Load()), a.short), a.long)
}

func (a *adaptiveTimeout) recordRoundTrip(d time.Duration) {
	a.slowest.Store(max(int64(d), a.slowest.Load()/2))
}

// dial is the Dialer of the client. go-redis does not say whether addr is a Sentinel or the primary.
func (a *adaptiveTimeout) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	conn, err := a.dialer.openSocket(ctx, addr, a.timeout(), a.dialer.ips.dial)
	if err != nil {
		return nil, err
	}
	return &sentinelConn{Conn: conn, adaptive: a}, nil
}

// DialHook sees only the connections to the primary, and gives them the usual timeout.
func (a *adaptiveTimeout) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := next(ctx, network, addr)
		if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
			a.recordRoundTrip(a.long / 2) // The servers may only be slow, so the next attempt gets the long timeout.
		}
		if c, ok := conn.(*sentinelConn); ok {
			return c.Conn, nil
		}
		return conn, err
	}
}

// ProcessHook measures the round trips to the primary. If the network or this process is slow, the timeout then grows before a Sentinel
// times out.
func (a *adaptiveTimeout) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		return a.time(func() error { return next(ctx, cmd) })
	}
}

func (a *adaptiveTimeout) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		return a.time(func() error { return next(ctx, cmds) })
	}
}

func (a *adaptiveTimeout) time(roundTrip func() error) error {
	begin := time.Now()
	err := roundTrip()
	if err == nil {
		a.recordRoundTrip(time.Since(begin))
	}
	return err
}

// sentinelConn is a connection whose reads have an adaptiveTimeout.
type sentinelConn struct {
	net.Conn
	adaptive *adaptiveTimeout
	// askedAt is when the wait for an answer began. It is zero for a subscription, which waits without a deadline.
	askedAt time.Time
}

func (c *sentinelConn) SetReadDeadline(deadline time.Time) error {
	c.askedAt = time.Time{}
	if !deadline.IsZero() {
		c.askedAt = time.Now()
		deadline = c.askedAt.Add(min(time.Until(deadline), c.adaptive.timeout()))
	}
	return c.Conn.SetReadDeadline(deadline)
}

func (c *sentinelConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err == nil && !c.askedAt.IsZero() {
		c.adaptive.recordRoundTrip(time.Since(c.askedAt))
	}
	return n, err
}

// SyscallConn lets the pool of go-redis drop an idle connection that the server has closed.
func (c *sentinelConn) SyscallConn() (syscall.RawConn, error) {
	return c.Conn.(syscall.Conn).SyscallConn()
}
