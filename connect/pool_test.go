package connect

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// afterDial is a hook that gets each new connection before the pool does.
type afterDial func(net.Conn) net.Conn

func (f afterDial) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := next(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return f(conn), nil
	}
}

func (afterDial) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (afterDial) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func TestLocksWorkAfterMaxclientsIfThePoolCannotCheckSockets(t *testing.T) {
	t.Parallel()
	asOnWindows := afterDial(func(conn net.Conn) net.Conn { return struct{ net.Conn }{conn} })
	for _, name := range []string{"Sentinel", "AddressTTL", "one server"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := deployments[name](t)
			conn := open(t, d.config, d.address)
			conn.Nodes[0].Client.AddHook(asOnWindows)
			repair := d.servers[0].Fill()
			failOften(t, conn, d.servers[0], "max number of clients", "maxclients")
			repair()
			time.Sleep(loginInterval)
			must.Succeed(t, tryLock(t, conn))
		})
	}
}

// The pool keeps the connection, on which the session tickets of TLS 1.3 are unread.
func TestCommandWorksAfterATLSHandshakeOutlastedItsCaller(t *testing.T) {
	t.Parallel()
	d := deployments["TLS"](t)
	client := open(t, d.config, d.address).Nodes[0].Client
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	hasReturned := make(chan struct{})
	client.AddHook(afterDial(func(conn net.Conn) net.Conn {
		cancel()
		<-hasReturned
		return conn
	}))
	_ = client.Ping(ctx)
	close(hasReturned)
	wait.For(t, "the pool has the connection", func() bool { return client.PoolStats().IdleConns == 1 })
	must.Succeed(t, d.servers[0].Client().Ping(t.Context()).Err()) // The tickets precede this reply.

	next, cancelNext := context.WithTimeout(t.Context(), promptly)
	defer cancelNext()
	must.Succeed(t, client.Ping(next).Err())
}

func TestConnectionThatAUserKeepsStaysOpen(t *testing.T) {
	for name, use := range map[string]func(context.Context, *redis.Client) error{
		"a subscription without channels": func(ctx context.Context, c *redis.Client) error {
			sub := c.Subscribe(ctx)
			defer sub.Close()
			defer time.AfterFunc(time.Minute, func() { _ = sub.Subscribe(ctx, "announcements") }).Stop()
			_, err := sub.Receive(ctx)
			return err
		},
		"a Conn after Select": func(ctx context.Context, c *redis.Client) error {
			conn := c.Conn()
			defer conn.Close()
			conn.Select(ctx, 1)
			time.Sleep(time.Minute)
			return conn.Ping(ctx).Err()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, _ := bubble.Redis(t)
				client := bubble.NewLink(server).Client(t)
				client.AddHook(afterDial(func(conn net.Conn) net.Conn {
					return newSocket(conn, maxIdleTime, func(error) {})
				}))
				must.Succeed(t, use(t.Context(), client))
			})
		})
	}
}

func TestCheckUpdatesTheKnownIPWithoutAnOpenConnection(t *testing.T) {
	s := redistest.Start(t)
	_, port, _ := net.SplitHostPort(s.Addr())
	f := connected(t, net.JoinHostPort("localhost", port))
	for _, conn := range f.conns.open() {
		must.Succeed(t, conn.Close())
	}
	f.dialer.ips.byAddr[f.options.Addr] = "the old primary"
	f.check(t.Context())
	if known := f.dialer.ips.get(f.options.Addr); known != s.Addr() {
		t.Errorf("a slow lookup leads to %s, want %s", known, s.Addr())
	}
}
