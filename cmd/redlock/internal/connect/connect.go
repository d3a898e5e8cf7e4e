// Package connect turns flags, variables and a configuration file into a connection to Redis.
package connect

import (
	"context"
	"crypto/fips140"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

// ErrUnreachable means that too few nodes can be used.
var ErrUnreachable = errors.New("cannot use Redis")

// Node is one node of a Connection.
type Node struct {
	// Name is its address, without user and password.
	Name string

	// Client is the client that the Manager uses, for other commands. The Connection closes it.
	Client redis.UniversalClient
}

// Connection is a Manager and its nodes.
type Connection struct {
	Manager *redlock.Manager
	Nodes   []Node
	Timeout time.Duration // of one command of the Manager

	patience  time.Duration        // timeout of one other command
	discovery time.Duration        // what a silent Sentinel adds to it; 0 without Sentinels
	answered  []bool               // by node: in the last NodeStates
	embedded  *miniredis.Miniredis // nil without --embedded

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	group  sync.WaitGroup // what Close waits for
}

// Open connects to the nodes that the flags name. It returns ErrUnreachable if too few answer; any other error means that a flag is
// invalid. The caller closes the Connection.
func (f *Flags) Open(ctx context.Context, log logr.Logger) (*Connection, error) {
	c, err := f.OpenWithoutPing(log)
	if err != nil {
		return nil, err
	}
	if _, err := OnMajority(ctx, c, ping); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// OpenWithoutPing is like Open, but does not check whether Redis can be reached.
func (f *Flags) OpenWithoutPing(log logr.Logger) (*Connection, error) {
	redis.SetLogger(redisLogger{log})
	c := &Connection{Timeout: f.timeout, patience: max(dialTimeout, f.timeout)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	if err := c.open(f, log); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

const (
	dialTimeout = 3 * time.Second

	// sentinelTimeout is the least time that a Sentinel, and the primary that it names, have for an answer.
	sentinelTimeout = 500 * time.Millisecond

	// maxIdleTime is below the idle timeouts of usual servers and load balancers.
	maxIdleTime = 25 * time.Second
)

func (c *Connection) open(f *Flags, log logr.Logger) error {
	if f.replicaAcks < 0 {
		return fmt.Errorf("--replica-acks is %d: it must not be negative", f.replicaAcks)
	}
	if f.embedded {
		if len(f.redis) > 0 {
			return errors.New("--embedded and --redis exclude each other: one Redis is enough")
		}
		if err := c.startEmbedded(log); err != nil {
			return err
		}
		return c.connect(f, log, []address{{hosts: []string{c.embedded.Addr()}}})
	}
	addresses, err := f.addresses()
	if err != nil {
		return err
	}
	return c.connect(f, log, addresses)
}

func (c *Connection) connect(f *Flags, log logr.Logger, addresses []address) error {
	sentinelPassword, err := secret(sentinelPasswordVariable, "--sentinel-password-file", f.sentinelPassword)
	if err != nil {
		return err
	}
	nodes := make([]redlock.Node, len(addresses))
	for i, a := range addresses {
		o := a.options()
		if o.TLSConfig, err = f.tlsConfig(a.tls); err != nil {
			return err
		}
		o.SentinelPassword = sentinelPassword
		c.setTimeouts(o)
		client := redis.NewUniversalClient(o)
		c.Nodes = append(c.Nodes, Node{Name: a.String(), Client: client})
		nodes[i] = client
	}
	c.Manager, err = redlock.NewWithConfig(redlock.Config{
		OperationTimeout: f.timeout, Volatile: f.volatile, ReplicaAcks: f.replicaAcks, Logger: log,
	}, nodes...)
	if err != nil {
		return fmt.Errorf("--redis: %w", err)
	}
	return nil
}

// setTimeouts sets how long a client waits, and how often it tries.
func (c *Connection) setTimeouts(o *redis.UniversalOptions) {
	o.DialTimeout, o.ReadTimeout, o.ContextTimeoutEnabled = c.patience, c.patience, true
	o.DialerRetries = 1 // so that a node that refuses connections fails at once
	if o.TLSConfig != nil {
		o.ConnMaxIdleTime = maxIdleTime // with TLS, the pool does not see that a connection is closed
	}
	if o.MasterName != "" {
		// A dial asks all Sentinels and waits for the slowest, so a silent one must fail well before the dial does.
		o.ReadTimeout, o.MaxRetries = max(sentinelTimeout, c.Timeout), -1
		o.DialTimeout = 2 * o.ReadTimeout
		o.Dialer = redis.NewDialer(&redis.Options{DialTimeout: o.ReadTimeout, TLSConfig: o.TLSConfig})
		c.discovery = o.ReadTimeout
	}
}

func (c *Connection) startEmbedded(log logr.Logger) error {
	server := miniredis.NewMiniRedis()
	server.ClockTTL(true) // TTLs run by the clock, as in a real Redis
	var err error
	fips140.WithoutEnforcement(func() { err = server.Start() }) // Redis knows scripts by SHA-1: no cryptography
	if err != nil {
		return fmt.Errorf("--embedded: %w", err)
	}
	c.embedded = server
	log.Info("Embedded Redis started: it ends with this process", "address", server.Addr())
	return nil
}

// Close ends the Manager and closes the clients.
func (c *Connection) Close() {
	c.cancel()
	if c.Manager != nil {
		_ = c.Manager.Close()
	}
	for _, n := range c.Nodes {
		_ = n.Client.Close()
	}
	c.group.Wait()
	if c.embedded != nil {
		c.embedded.Close()
	}
}

// redisLogger is the logger of go-redis. It logs connection errors at a high level, because the commands return them too.
type redisLogger struct{ log logr.Logger }

func (l redisLogger) Printf(_ context.Context, format string, v ...any) {
	l.log.V(1).Info(fmt.Sprintf(format, v...))
}
