package conn

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

// NodeState is the state of a node.
type NodeState struct {
	Node  string
	Error error // Error is nil if the node answers.

	// SilentFor is the time since a redlock command first noticed that the node does not answer, and NoticedBy the machine
	// of this command. Without a note on another node they are zero.
	SilentFor time.Duration
	NoticedBy string
}

// A short command cannot observe since when a node has been silent. So each command that finds one stores a note on the other
// nodes. The age of the note follows from its remaining TTL, so no clocks are compared.
const (
	notePrefix   = "redlock:silent:"
	noteLife     = 30 * 24 * time.Hour
	noteInterval = 5 * time.Second
)

// NodeStates pings every node and returns the states. It stores notes of silent nodes, and reads those of other commands. It must not
// be called by several goroutines at the same time.
func (c *Connection) NodeStates(ctx context.Context) []NodeState {
	states := make([]NodeState, len(c.Nodes))
	c.forEachNode(ctx, func(ctx context.Context, i int, n Node) {
		err := n.Client.Ping(ctx).Err()
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("no answer within %v", c.nodeTimeout())
		}
		states[i] = NodeState{Node: n.Name, Error: err}
	})
	if len(c.Nodes) == 1 {
		return states
	}
	before := c.answered
	c.answered = make([]bool, len(states))
	for i, s := range states {
		c.answered[i] = s.Error == nil
	}
	changed := !slices.Equal(before, c.answered) // The first call always counts as a change.
	notes := make([][]NodeState, len(c.Nodes))   // notes[i] has the notes that node i stores.
	c.forEachNode(ctx, func(ctx context.Context, i int, n Node) {
		if c.answered[i] {
			notes[i] = exchangeNotes(ctx, n, states, changed)
		}
	})
	for _, known := range notes {
		for i, s := range known {
			if s.SilentFor > states[i].SilentFor {
				states[i] = s
			}
		}
	}
	return states
}

// forEachNode calls f for all nodes at the same time, with nodeTimeout.
func (c *Connection) forEachNode(ctx context.Context, f func(ctx context.Context, i int, n Node)) {
	ctx, cancel := context.WithTimeout(ctx, c.nodeTimeout())
	defer cancel()
	var group sync.WaitGroup
	for i, n := range c.Nodes {
		group.Go(func() { f(ctx, i, n) })
	}
	group.Wait()
}

// nodeTimeout is how long a node may take to answer, including the connection and the wait for a silent Sentinel.
func (c *Connection) nodeTimeout() time.Duration { return max(time.Second, c.Timeout) + c.Timeout }

// exchangeNotes stores on n which nodes are silent, and returns the states with the earlier notes on n. Without the right to do
// so, it returns the states unchanged. If forget is set, it deletes the notes of nodes that answer.
func exchangeNotes(ctx context.Context, n Node, states []NodeState, forget bool) []NodeState {
	host, _ := os.Hostname()
	known := append([]NodeState(nil), states...)
	for i, s := range states {
		key := notePrefix + s.Node
		if s.Error == nil {
			if forget {
				_ = n.Client.Del(ctx, key).Err()
			}
			continue
		}
		if err := n.Client.SetArgs(ctx, key, host, redis.SetArgs{Mode: "NX", TTL: noteLife}).Err(); err != nil && !errors.Is(err, redis.Nil) {
			continue
		}
		left, err := n.Client.PTTL(ctx, key).Result()
		if by, failed := n.Client.Get(ctx, key).Result(); err == nil && failed == nil && left > 0 {
			known[i].SilentFor, known[i].NoticedBy = max(noteLife-left, 1), by // A SilentFor of 0 would mean that there is no note.
		}
	}
	return known
}

// RecordSilentNodes calls NodeStates periodically until Close, so that later commands find the notes.
func (c *Connection) RecordSilentNodes() {
	if len(c.Nodes) == 1 {
		return
	}
	c.group.Go(func() {
		ticker := time.NewTicker(noteInterval)
		defer ticker.Stop()
		for c.ctx.Err() == nil {
			c.NodeStates(c.ctx)
			select {
			case <-ticker.C:
			case <-c.ctx.Done():
			}
		}
	})
}

// ManagersByNode has a Manager for each single node, to read the state of this node. It is empty if there is only one node.
type ManagersByNode []*redlock.Manager

// NewManagersByNode returns a Manager for each node. The caller closes them.
func NewManagersByNode(nodes []Node) (ManagersByNode, error) {
	if len(nodes) == 1 {
		return nil, nil
	}
	var all ManagersByNode
	for _, n := range nodes {
		m, err := redlock.NewSingle(n.Client)
		if err != nil {
			all.Close()
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// Close closes the Managers, and not the nodes.
func (all ManagersByNode) Close() {
	for _, m := range all {
		_ = m.Close()
	}
}
