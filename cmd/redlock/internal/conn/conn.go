// Package conn is the command's Redis connection: its flags, and the state of each node.
package conn

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/redislog"
)

// ErrUnreachable means that too few nodes can be used.
var ErrUnreachable = errors.New("cannot use Redis")

// Node is one node of a Connection.
type Node = connect.Node

// Connection is a Manager and its nodes.
type Connection struct {
	*connect.Connection
	Timeout time.Duration // Timeout bounds one Redis command of the Manager.

	config   connect.Config       // The Connection was opened with this config.
	answered []bool               // answered says for each node whether it answered the last NodeStates.
	embedded *miniredis.Miniredis // embedded is nil without --embedded.

	ctx    context.Context // Close cancels ctx.
	cancel context.CancelFunc
	group  sync.WaitGroup // Close waits for these goroutines.
}

// Open connects to the nodes that the flags name. It returns ErrUnreachable if too few answer; any other error means that a flag is
// invalid. The caller closes the Connection.
func (f *Flags) Open(ctx context.Context, log logr.Logger) (*Connection, error) {
	c, err := f.OpenWithoutPing(log)
	if err != nil {
		return nil, err
	}
	if err := c.Ping(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// OpenWithoutPing is like Open, but does not check whether Redis can be reached.
func (f *Flags) OpenWithoutPing(log logr.Logger) (*Connection, error) {
	redislog.SendTo(log.V(1), false) // The commands return the errors of connections too, so these lines are for debugging.
	c := newConnection(f.config.Manager.OperationTimeout)
	if err := c.open(f, log); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func newConnection(timeout time.Duration) *Connection {
	c := &Connection{Timeout: timeout}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

func (c *Connection) open(f *Flags, log logr.Logger) error {
	config := f.config
	config.Manager.Logger = log
	err := config.ReadEnvironment()
	switch {
	case err != nil:
		return err
	case f.embedded && len(f.config.Addresses) > 0:
		return errors.New("--embedded and --redis exclude each other: one Redis is enough")
	case f.embedded:
		if c.embedded, err = memredis.Listen(); err != nil {
			return err
		}
		log.Info("Embedded Redis started: it ends with this process", "address", c.embedded.Addr())
		config = connect.Config{Addresses: []string{c.embedded.Addr()}, Manager: config.Manager}
	case len(config.Addresses) == 0:
		config.Addresses = []string{defaultAddress}
	}
	return c.connect(config)
}

func (c *Connection) connect(config connect.Config) (err error) {
	c.config = config
	c.Connection, err = connect.Open(config)
	return err
}

// Close ends the Manager and closes the clients.
func (c *Connection) Close() {
	c.cancel()
	if c.Connection != nil {
		_ = c.Connection.Close()
	}
	c.group.Wait()
	if c.embedded != nil {
		c.embedded.Close()
	}
}

// OpenAgain returns a Connection to the same nodes that shares nothing with c. It does no I/O. The
// caller closes the Connection.
func (c *Connection) OpenAgain() (*Connection, error) {
	again := newConnection(c.Timeout)
	if err := again.connect(c.config); err != nil {
		again.Close()
		return nil, err
	}
	return again, nil
}
