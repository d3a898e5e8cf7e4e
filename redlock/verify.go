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

// Verify checks whether the nodes are set up to keep leases. It returns nil if they are. Otherwise it joins an error for every
// fault, with the index of the node and what to do. The faults are:
//
//   - two nodes that are the same server, or belong to the same Redis Cluster;
//   - a replica, or a server of an active-active set-up;
//   - without Config.Volatile: a maxmemory with an allkeys-* policy;
//   - without Config.Volatile: no persistence; for Redlock also anything but appendonly with appendfsync always. With
//     Config.RestartGuard this is a fault only after NewLock was called with fencing tokens, because the guard makes up for lost
//     leases, not for lost counters;
//   - with Config.ReplicaAcks: too few replicas, or no WAIT;
//   - a clock that differs from the others by more than a second;
//   - a server before Redis 6.0, which refuses SET with KEEPTTL;
//   - scripts (EVAL) that the user may not run;
//   - a node of a Redis Cluster behind a client that is not a ClusterClient;
//   - a node that does not answer.
//
// Verify logs what endangers only some programs, and Inspect returns it: see Verdict. A lock without WithLockDelay can get a second
// holder whenever Redis loses its key, also where Verify finds no fault.
//
// Verify skips questions that a node refuses to answer (an ACL, a managed service, a client without Process), and logs them at
// level 1. It asks every primary of a Cluster, and the shard of a Ring. It does not check whether the keys of a lock are in one
// slot: an acquisition fails with CROSSSLOT if they are not.
//
// Call it when a program starts, or from a health page. It changes nothing on the nodes. Each question takes up to the
// OperationTimeout. If ctx ends first, Verify returns its error.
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

// Verdict says what can go wrong with the nodes under the Config of a Manager. Each entry names a node, an event, and the setting for it.
type Verdict struct {
	// Faults are the errors of Verify.
	Faults []error

	// Risks endanger an election unless something that the Manager cannot see prevents it: epochs that repeat after a rollback
	// without a fence floor, a second leader if a replica is promoted (see Config.AddressTTL and Config.ReplicaAcks), or terms
	// that end because the policy volatile-ttl evicts leases first.
	Risks []error

	// Notes are losses of data that elections survive and locks without WithLockDelay do not, options that slow a failover,
	// and the price of Config.ReplicaAcks where it has no replica to spare or does not help.
	Notes []error
}

// Inspect makes the checks of Verify, and returns the whole Verdict. It fails only if ctx ends or the Manager is closed.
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

// Probe returns nil if a majority of the nodes would grant the lease at key when it is free, and otherwise why not: a wrong
// password, a user without these keys, a server that is full or read-only. It does not disturb a holder. counterKey may be "".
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
