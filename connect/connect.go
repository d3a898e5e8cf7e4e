package connect

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

// Connection is a Manager that owns its clients. Pass its Manager field to elections and jobs, and close it after they stop.
type Connection struct {
	*redlock.Manager

	// Nodes has one entry per address, in the same order.
	Nodes []Node

	// awaitTrackers is nil unless Open made the Connection.
	awaitTrackers func()
}

// Node is one Redis of a Connection.
type Node struct {
	// Name is its address, without user and password.
	Name string

	// Client is the client that the Manager uses. The Connection closes it.
	//
	// A connection that you keep, as with Conn or Watch, can be mistaken for an unused one, and
	// closed after 30s without a command or a read. That happens if it has sent nothing but Hello,
	// Auth or Info, or if its last command was a Cluster command, or a Do of "SET", "EVAL",
	// "EVALSHA", "PTTL", "PUBSUB" or "INFO" in upper case. Send a Ping last to keep it open.
	Client redis.UniversalClient
}

// To is [Open] for a Config that has only addresses.
func To(addresses ...string) (*Connection, error) { return Open(Config{Addresses: addresses}) }

// Open checks c and its files, and returns a Connection. It does not use the network, so a program can start while Redis is down.
//
// It rejects more than 99 addresses, a URL with more than 1,000 hosts, a file or a list of addresses larger than 1 MiB, and a
// password longer than 64 KiB. Its errors name the invalid flag, variable or field.
func Open(c Config) (*Connection, error) {
	addresses, err := c.addresses()
	if err != nil {
		return nil, err
	}
	if n := c.Manager.ReplicaAcks; n < 0 {
		return nil, fmt.Errorf("%s is %d: it must not be negative", c.nameOf("replica-acks", "Manager.ReplicaAcks"), n)
	}
	if d := c.Manager.OperationTimeout; d < 0 {
		return nil, fmt.Errorf("%s is %v: it must not be negative", c.nameOf("timeout", "Manager.OperationTimeout"), d)
	}
	if err := c.checkAddressTTL(addresses); err != nil {
		return nil, err
	}
	s, err := c.openSecrets()
	if err != nil {
		return nil, err
	}
	conn := new(Connection)
	var nodes []redlock.Node
	var trackers []*tracker
	for _, a := range addresses {
		client, t, err := c.newClient(a, s)
		if err != nil {
			return nil, errors.Join(err, conn.closeClients())
		}
		conn.Nodes, nodes = append(conn.Nodes, Node{a.String(), client}), append(nodes, client)
		if t != nil {
			trackers = append(trackers, t)
		}
	}
	if conn.Manager, err = redlock.NewWithConfig(c.Manager, nodes...); err != nil {
		return nil, errors.Join(err, conn.closeClients())
	}
	conn.awaitTrackers = startTrackers(trackers, conn.Manager.Done())
	return conn, nil
}

// Close closes the Manager, and then the clients. It is safe to call more than once.
func (c *Connection) Close() error {
	_ = c.Manager.Close() // Close fails if a client still waits for a silent node. Closing the clients ends that wait.
	if c.awaitTrackers != nil {
		defer c.awaitTrackers() // The clients are closed first, because a tracker may be waiting for its client.
	}
	return c.closeClients()
}

func (c *Connection) closeClients() (failed error) {
	for _, n := range c.Nodes {
		if err := n.Client.Close(); !errors.Is(err, redis.ErrClosed) && !errors.Is(err, net.ErrClosed) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

// String returns the node names.
func (c *Connection) String() string {
	all := make([]string, len(c.Nodes))
	for i, n := range c.Nodes {
		all[i] = n.Name
	}
	return strings.Join(all, " ")
}
