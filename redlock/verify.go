package redlock

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/inspect"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Verify checks whether the nodes are configured to keep leases. It returns nil if they are. Otherwise it joins an error for every fault,
// with the node index and the fix. The faults are:
//
//   - two nodes that are the same server, or belong to the same Redis Cluster;
//   - a replica, or a server in an active-active deployment;
//   - without Config.Volatile: a maxmemory with an allkeys-* policy;
//   - without Config.Volatile: no persistence; for Redlock also anything but appendonly with appendfsync always. With
//     Config.RestartGuard this is a fault only after NewLock was called with fencing tokens, because the guard makes up for lost
//     leases, not for lost counters;
//   - with Config.ReplicaAcks: too few replicas, or no WAIT;
//   - a clock that differs from the others by more than a second;
//   - a server older than Redis 6.0, which rejects SET with KEEPTTL;
//   - scripts (EVAL) that the user may not run;
//   - a Redis Cluster node behind a client that is not a ClusterClient;
//   - a node that does not respond.
//
// Verify logs risks that affect only some programs, and Inspect returns them: see Verdict. A lock without WithLockDelay can get a second
// holder whenever Redis loses its key, even if Verify finds no fault.
//
// Verify skips queries that a node rejects (an ACL, a managed service, a client without Process), and logs them at level 1. It checks every
// primary of a Cluster, and the shard of a Ring. It does not check whether a lock's keys are in one slot: an acquisition fails with
// CROSSSLOT if they are not.
//
// Call it at startup, or from a health endpoint. It changes nothing on the nodes. Each query takes up to the OperationTimeout. If ctx ends
// first, Verify returns its error.
func (m *Manager) Verify(ctx context.Context) error {
	v, err := m.Inspect(ctx)
	if err != nil {
		return err
	}
	for _, advice := range slices.Concat(v.Risks, v.Notes) {
		m.cfg.Logger.Info("Advice on the set-up of Redis", "advice", advice.Error())
	}
	return errors.Join(v.Faults...)
}

// Verdict describes what can go wrong with the nodes under a Manager's Config. Each entry names a node, an event, and the relevant setting.
type Verdict struct {
	// Faults are the errors of Verify.
	Faults []error

	// Risks can break an election, unless there is a safeguard that the Manager cannot see: epochs that repeat after a rollback without a
	// fence floor, a second leader if a replica is promoted (see Config.AddressTTL and Config.ReplicaAcks), or terms that end because the
	// volatile-ttl policy evicts leases first.
	Risks []error

	// Notes cover data loss that elections survive and locks without WithLockDelay do not, options that slow a failover, and the
	// availability cost of Config.ReplicaAcks where it has no replica to spare or does not help.
	Notes []error
}

// Inspect runs the same checks as Verify, and returns the whole Verdict. It fails only if ctx ends or the Manager is closed.
func (m *Manager) Inspect(ctx context.Context) (Verdict, error) {
	if err := m.checkReady(ctx); err != nil {
		return Verdict{}, fmt.Errorf("redlock: verify: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()

	in := inspect.Inspection{
		Timeout: m.cfg.OperationTimeout, Spawn: m.spawn, Logger: m.cfg.Logger,
		NeedsPersistence: !m.cfg.RestartGuard || m.fenced.Load(),
		Volatile:         m.cfg.Volatile, HasAddressTTL: m.cfg.AddressTTL > 0, ReplicaAcks: m.cfg.ReplicaAcks,
	}
	for _, p := range m.peers {
		in.Nodes = append(in.Nodes, p.client)
	}
	v := in.Judge(ctx)
	if err := m.checkReady(ctx); err != nil {
		return Verdict{}, fmt.Errorf("redlock: verify: %w", err)
	}
	return Verdict(v), nil
}

// Probe returns nil if a majority of the nodes would grant the lease at key when it is free, and otherwise why not: a wrong password, a
// user without permission for these keys, a server that is full or read-only. It does not disturb a holder. counterKey may be "".
func (m *Manager) Probe(ctx context.Context, key, counterKey string) error {
	keys := []wire.Arg{key}
	if counterKey != "" {
		keys = append(keys, counterKey)
	}
	refused := func(*votes) error { return failed("probe", key, errors.New("the key or its counter has another type")) }
	return m.ask(ctx, "probe", key, refused, func(_ *peer, c *transport.Command) {
		c.CallScript(wire.Probe, keys)
		c.Retryable, c.Replicated = true, true
	})
}
