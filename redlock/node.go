package redlock

import (
	"context"
	"fmt"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock/internal/notify"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Node is the part of a go-redis client that every Redis node must have. *redis.Client, *redis.ClusterClient, *redis.Ring,
// redis.UniversalClient and the auto-pipelining client are Nodes. A Ring of several shards is rejected, and so is a *redis.MultiDBClient:
// either may switch servers on its own, which can give a lease two holders.
//
// A Manager also uses these methods if the client has them: Process, to call scripts by their digest, and to avoid sending a command twice;
// Pipeline, to send several commands in one round trip; Subscribe, for release notifications; and a Cluster client's ReloadState, after a
// failover. Without Process, Extend returns ErrInconclusive while a copy of an earlier, shorter renewal may still arrive.
//
// Pass a Cluster client itself, not its auto-pipelining client, which cannot reload the state.
//
// Clients are used as they are, with their hooks, limits and timeouts, and are never closed. Config.OperationTimeout limits how long an
// operation waits, but the client may wait longer: then the command ties up a goroutine and a connection. Set a ReadTimeout, or
// ContextTimeoutEnabled. Leases need connections, so do not share a client with blocking commands that exhaust the pool.
//
// Before go-redis v9.24, disable the client's MaintNotificationsConfig. During a provider's maintenance, those versions can give one
// connection to two commands, so that a held lock is granted again.
//
// Hooks get commands that share a round trip as one pipeline, without the values of any caller's context. So a hook that takes a tenant's
// key prefix from the context gives a lease two holders: put the tenant into the key instead. A fixed prefix works. To trace a lock, put a
// span around the call. See https://github.com/ndyakov/go-redlock/blob/main/docs/locks.md#hooks-of-your-client.
type Node interface {
	SetNX(ctx context.Context, key string, value any, expiration time.Duration) *redis.BoolCmd
	Eval(ctx context.Context, script string, keys []string, args ...any) *redis.Cmd
}

// peer is a node, with what the Manager stores about it.
type peer struct {
	*transport.Node
	client   Node
	index    int
	settler  settler
	listener *notify.Listener
	restarts restarts

	askedForPersistence atomic.Bool
}

func newPeer(m *Manager, index int, client Node) *peer {
	p := &peer{client: client, index: index}
	p.listener = notify.NewListener(m.ctx, client, index, func() time.Duration { return p.AnswerTimeout() }, m.spawn)
	p.Node = transport.New(client, transport.Options{
		Timeout: m.cfg.OperationTimeout, ReplicaAcks: m.cfg.ReplicaAcks, Closing: m.ctx, Spawn: m.spawn, ErrClosed: ErrClosed,
		OnNoAnswer: p.listener.RequestCheck, OnRecovery: p.listener.OnRecovery,
	})
	p.settler.node, p.settler.index = p.Node, index
	return p
}

// checkNodes returns an error for nodes that cannot be used together, or not at all.
func checkNodes(nodes []Node) error {
	if len(nodes) == 0 {
		return invalid("nodes", "empty", "give one node (single) or an odd number of at least three (Redlock)")
	}
	seen := make(map[Node]int, len(nodes))
	for i, n := range nodes {
		field := fmt.Sprintf("nodes[%d]", i)
		if isNil(n) {
			return invalid(field, "nil", "give a connected go-redis client")
		}
		if _, ok := n.(interface{ Discard() }); ok {
			return invalid(field, "a pipeline", "its commands are queued and never sent: give the client that it was made from")
		}
		if r, ok := n.(*redis.Ring); ok && len(r.Options().Addrs) > 1 {
			return invalid(field, fmt.Sprintf("a Ring of %d shards", len(r.Options().Addrs)), "a Ring sends a key to another shard when "+
				"its own does not answer, so two clients may hold one lease; give a client of one server, or of a Cluster")
		}
		if usesMultiDB(reflect.ValueOf(n)) {
			return invalid(field, "a MultiDBClient, or a client that uses one", "each MultiDBClient fails over to another database by itself, "+
				"so two clients may hold one lease; give a client of one server, of Sentinels or of a Cluster, or one for each server of a Redlock")
		}
		if !reflect.ValueOf(n).Comparable() {
			continue
		}
		if first, dup := seen[n]; dup {
			return invalid(field, fmt.Sprintf("the same client as nodes[%d]", first),
				"every node must be an independent Redis primary")
		}
		seen[n] = i
	}
	return nil
}

// multiDB has methods that only the *redis.MultiDBClient of go-redis v9.24 has. The version in go.mod lacks that type.
type multiDB interface {
	ActiveDatabaseID() int
	SetActiveDatabase(ctx context.Context, id int) error
}

// usesMultiDB reports whether a client is a MultiDBClient, or passes its commands on to one.
func usesMultiDB(client reflect.Value) bool {
	if !client.IsValid() {
		return false
	}
	if client.Type().Implements(reflect.TypeFor[multiDB]()) {
		return true
	}
	switch client.Kind() {
	case reflect.Pointer, reflect.Interface:
		return usesMultiDB(client.Elem())
	case reflect.Struct:
		for i := range client.NumField() {
			if isInnerClient(client.Type().Field(i)) && usesMultiDB(client.Field(i)) {
				return true
			}
		}
	}
	return false
}

// isInnerClient reports whether a field is the client behind a wrapper, whose methods may not show what it is: one that is
// embedded, perhaps as an interface, or the one in the auto-pipelining client of go-redis.
func isInnerClient(field reflect.StructField) bool {
	return (field.Anonymous || field.Name == "pipeliner") && field.Type.Implements(reflect.TypeFor[Node]())
}

func isNil(n Node) bool {
	if n == nil {
		return true
	}
	switch v := reflect.ValueOf(n); v.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Func, reflect.Interface, reflect.Slice, reflect.Chan:
		return v.IsNil()
	default:
		return false
	}
}
