package clients

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// nat forgets its connections while a process is frozen. A client learns of that only when it uses one, and gets a reset.
type nat struct{ freezes atomic.Int32 }

func (n *nat) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &natConn{Conn: conn, nat: n, freezesAtDial: n.freezes.Load()}, nil
}

type natConn struct {
	net.Conn
	nat           *nat
	freezesAtDial int32
}

func (c *natConn) Write(data []byte) (int, error) {
	if c.nat.freezes.Load() != c.freezesAtDial {
		return 0, &net.OpError{Op: "write", Net: "tcp", Err: syscall.ECONNRESET}
	}
	return c.Conn.Write(data)
}

// fillPool leaves ten idle connections in the pool of c.
func fillPool(t *testing.T, c *redis.Client) {
	var requests sync.WaitGroup
	for range 10 {
		requests.Go(func() { _ = c.Do(t.Context(), "BLPOP", "nothing", 0.05).Err() })
	}
	requests.Wait()
}

// embedding is a client that an application has wrapped.
type embedding struct{ redis.UniversalClient }

func TestLocksWorkWithAPoolOfDeadConnections(t *testing.T) {
	t.Parallel()
	for name, wrap := range map[string]func(*redis.Client) redlock.Node{
		"plain":   func(c *redis.Client) redlock.Node { return c },
		"wrapped": func(c *redis.Client) redlock.Node { return embedding{c} },
	} {
		t.Run(name, func(t *testing.T) {
			onOneAndThree(t, func(t *testing.T, d *deployment) {
				var network nat
				var clients []*redis.Client
				m := d.manager(t, func(t *testing.T, addr string) redlock.Node {
					c := newClient(t, addr, func(o *redis.Options) { o.Dialer = network.dial })
					clients = append(clients, c)
					return wrap(c)
				}, patient)
				freezeAndThaw := func() {
					for _, c := range clients {
						fillPool(t, c)
					}
					network.freezes.Add(1)
				}
				for _, l := range []*redlock.Lock{
					m.NewLock("first", redlock.WithAttempts(1)),
					m.NewLock("second", redlock.WithAttempts(1)),
					m.NewLock("fenced", redlock.WithAttempts(1), redlock.WithQuorumFencing("fence")),
				} {
					freezeAndThaw()
					must.Succeed(t, l.TryLock(t.Context()))
					freezeAndThaw()
					must.Succeed(t, l.Unlock(t.Context()))
					d.wantFree(t, l.Key(), soon)
				}
			})
		})
	}
}
