package redistest

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const (
	// failureTimeout is the time after which a Cluster, or Sentinels, consider a server failed that does not answer.
	failureTimeout = time.Second

	// topologyTimeout bounds every wait for servers to agree on their roles.
	topologyTimeout = 90 * time.Second // a Sentinel that was paused does nothing for 30s

	// topologyInterval is the time between two checks of that.
	topologyInterval = 20 * time.Millisecond
)

// replicated are servers that replicate each other, optionally behind proxies.
type replicated struct {
	tb      testing.TB
	servers []*Server
	proxies []*Proxy // by server; empty if clients and servers connect directly
	cutOff  *Server  // see Cluster.CutOff
}

// Servers returns all servers that store data, in an order that does not change with their roles.
func (r *replicated) Servers() []*Server { return r.servers }

// Proxy returns the proxy that clients and other servers use for s, or nil if there is none. It also forwards replication:
// HoldMatching(ToClient, key) holds replication from the next write to key on. It affects nothing else if no client reads that
// key.
func (r *replicated) Proxy(s *Server) *Proxy {
	for i, p := range r.proxies {
		if r.servers[i] == s {
			return p
		}
	}
	return nil
}

// announce adds a proxy for each server, and makes the server announce the proxy's port, also after a restart. setting is the
// option for that.
func (r *replicated) announce(setting string) {
	r.tb.Helper()
	for _, s := range r.servers {
		p := NewProxy(r.tb, s.Addr())
		_, port := hostPort(p.Addr())
		r.check(s.Client().ConfigSet(r.tb.Context(), setting, port).Err(), "announce the proxy of %s", s.Addr())
		s.args = append(s.args, "--"+setting, port)
		r.proxies = append(r.proxies, p)
	}
}

// running returns the servers that run, and are neither frozen nor cut off.
func (r *replicated) running() (running []*Server) {
	for _, s := range r.servers {
		if s.isRunning() && s != r.cutOff {
			running = append(running, s)
		}
	}
	return running
}

// AwaitReplicas waits until every running replica has all data of its primary.
func (r *replicated) AwaitReplicas() {
	r.tb.Helper()
	r.await("all replicas are in line", func() error {
		for _, s := range r.running() {
			info, err := s.Client().InfoMap(r.tb.Context(), "replication").Result()
			if err != nil {
				return err
			}
			state := info["Replication"]
			if state["role"] == "slave" && (state["master_link_status"] != "up" || state["master_sync_in_progress"] != "0") {
				return fmt.Errorf("the link of %s to its primary is %s", s.Addr(), state["master_link_status"])
			}
		}
		return nil
	})
}

// addr returns the address that others use for s.
func (r *replicated) addr(s *Server) string {
	if p := r.Proxy(s); p != nil {
		return p.Addr()
	}
	return s.Addr()
}

// at returns the server with that address, or nil.
func (r *replicated) at(addr string) *Server {
	for _, s := range r.servers {
		if r.addr(s) == addr {
			return s
		}
	}
	return nil
}

// check fails the test if err is not nil.
func (r *replicated) check(err error, format string, args ...any) {
	r.tb.Helper()
	if err != nil {
		r.tb.Fatalf("cannot "+format+": %v", append(args, err)...)
	}
}

// await waits until ok returns nil, and fails the test with its last error after a timeout.
func (r *replicated) await(what string, ok func() error) {
	r.tb.Helper()
	for deadline := time.Now().Add(topologyTimeout); ; time.Sleep(topologyInterval) {
		err := ok()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			r.tb.Fatalf("not within %v: %s: %v", topologyTimeout, what, err)
		}
	}
}

func hostPort(addr string) (host, port string) {
	host, port, _ = net.SplitHostPort(addr)
	return host, port
}

func milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

// StartWithReplicas returns a primary and its replicas, without Sentinel. The primary is first.
func StartWithReplicas(tb testing.TB, replicas int) []*Server {
	tb.Helper()
	primary := Start(tb, WithArgs("--repl-diskless-sync-delay", "0"))
	host, port := hostPort(primary.Addr())
	servers := append([]*Server{primary}, StartN(tb, replicas, WithArgs("--replicaof", host, port))...)
	wait.For(tb, "the replicas", func() bool {
		return strings.Count(primary.Client().Info(tb.Context(), "replication").Val(), "state=online") == replicas
	})
	return servers
}
