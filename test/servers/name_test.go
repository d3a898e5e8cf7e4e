//go:build servers

package servers

import (
	"net"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// name is one address for a Redis. Each candidate has its own proxy, so that the name can be stale for some and not for others.
type name map[string]*redistest.Proxy

// endpoint is a server, or a service in front of one.
type endpoint interface{ Addr() string }

func newName(t *testing.T, s endpoint) name {
	n := make(name)
	for _, candidate := range []string{"seed", "first", "second", "third", "follower", "newcomer", "latecomer"} {
		n[candidate] = redistest.NewProxy(t, s.Addr())
	}
	return n
}

func (n name) route(candidate string) string { return n[candidate].Addr() }

func (n name) each(f func(*redistest.Proxy)) {
	for _, p := range n {
		f(p)
	}
}

// moveTo leads the new connections of all candidates to s.
func (n name) moveTo(s endpoint) {
	n.each(func(p *redistest.Proxy) { p.Retarget(s.Addr()) })
}

// startPrimary starts a server that serves a new replica at once.
func startPrimary(t *testing.T, opts ...redistest.Option) *redistest.Server {
	return redistest.Start(t, append(opts, redistest.WithArgs("--repl-diskless-sync-delay", "0"))...)
}

// startReplica starts a replica of the primary at addr, and waits until it has the data.
func startReplica(t *testing.T, addr string) *redistest.Server {
	t.Helper()
	s := startPrimary(t)
	replicate(t, s, addr)
	return s
}

func replicate(t *testing.T, s *redistest.Server, addr string) {
	t.Helper()
	host, port, _ := net.SplitHostPort(addr)
	do(t, s, "REPLICAOF "+host+" "+port)
	wait.For(t, s.Addr()+" is a replica of "+addr, func() bool { return replication(t, s, "master_link_status") == "up" })
}

func replication(t *testing.T, s *redistest.Server, item string) string {
	return s.Client().InfoMap(t.Context(), "replication").Item("Replication", item)
}

// awaitCopy waits until the replica has all that the primary has now.
func awaitCopy(t *testing.T, primary, replica *redistest.Server) {
	t.Helper()
	marker := redistest.Key(t)
	do(t, primary, "SET "+marker+" 1")
	wait.For(t, replica.Addr()+" gets the writes of "+primary.Addr(), func() bool {
		return replica.Client().Exists(t.Context(), marker).Val() != 0
	})
}

// promote makes the replica a primary, and returns the time of that.
func promote(t *testing.T, replica *redistest.Server) time.Time {
	t.Helper()
	do(t, replica, "REPLICAOF NO ONE")
	return time.Now()
}
