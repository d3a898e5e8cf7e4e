package redlock

import (
	"context"
	"errors"
	"fmt"

	"github.com/ndyakov/go-redlock/redlock/internal/inspect"
)

// Verify checks whether the nodes are set up to keep leases. It returns nil if they are. Otherwise it joins an error for every
// fault, with the index of the node and what to do. The faults are:
//
//   - two nodes that are the same server, or belong to the same Redis Cluster;
//   - a replica;
//   - a maxmemory with a maxmemory-policy other than noeviction: leases have a TTL, so volatile-* evicts them too;
//   - no persistence; for Redlock also anything but appendonly with appendfsync always. With Config.RestartGuard this is a fault
//     only after NewLock was called with fencing tokens, because the guard makes up for lost leases, not for lost counters;
//   - a clock that differs from the others by more than a second;
//   - a version before Redis 6.0;
//   - scripts (EVAL) that the user may not run;
//   - a node of a Redis Cluster behind a client that is not a ClusterClient;
//   - a node that does not answer.
//
// Verify skips questions that a node refuses to answer (an ACL, a managed service, a client without Process), and logs them at
// level 1. It asks every primary of a Cluster, and the shard of a Ring. It does not check whether the keys of a lock are in one
// slot: an acquisition fails with CROSSSLOT if they are not.
//
// Call it when a program starts, or from a health page. It changes nothing on the nodes. Each question takes up to the
// OperationTimeout. If ctx ends first, Verify returns its error.
func (m *Manager) Verify(ctx context.Context) error {
	if err := m.checkReady(ctx); err != nil {
		return fmt.Errorf("redlock: verify: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()

	in := inspect.Inspection{
		Timeout: m.cfg.OperationTimeout, Spawn: m.spawn, Logger: m.cfg.Logger,
		NeedsPersistence: !m.cfg.RestartGuard || m.fenced.Load(),
	}
	for _, p := range m.peers {
		in.Nodes = append(in.Nodes, p.client)
	}
	faults := in.Faults(ctx)
	if err := m.checkReady(ctx); err != nil {
		return fmt.Errorf("redlock: verify: %w", err)
	}
	return errors.Join(faults...)
}
