package redistest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const (
	clusterMasters = 3
	clusterSlots   = 16384
)

// Cluster is a Redis Cluster of three masters with one replica each. When a server has not answered for a second, the others
// consider it failed, and promote its replica. Methods fail the test on errors, so call them from the test's goroutine.
type Cluster struct {
	replicated
	ids []string // by server
}

// StartCluster starts a Cluster, and waits until it accepts commands and everything is replicated.
func StartCluster(tb testing.TB, opts ...Option) *Cluster {
	tb.Helper()
	return startCluster(tb, false, opts)
}

// StartProxiedCluster is StartCluster with a proxy in front of each server, for clients and replication. The cluster bus does not
// use these proxies: see CutOff.
func StartProxiedCluster(tb testing.TB, opts ...Option) *Cluster {
	tb.Helper()
	return startCluster(tb, true, opts)
}

// StartClusterOfOne starts a Cluster whose only server has all slots, and waits until it accepts commands.
func StartClusterOfOne(tb testing.TB, opts ...Option) *Server {
	tb.Helper()
	s := Start(tb, append([]Option{WithClusterMode(), WithArgs("--cluster-announce-ip", "127.0.0.1")}, opts...)...)
	must.Succeed(tb, s.Client().ClusterAddSlotsRange(tb.Context(), 0, clusterSlots-1).Err())
	wait.For(tb, "the Cluster accepts commands", func() bool {
		return strings.Contains(s.Client().ClusterInfo(tb.Context()).Val(), "cluster_state:ok")
	})
	return s
}

func startCluster(tb testing.TB, proxied bool, opts []Option) *Cluster {
	tb.Helper()
	c := &Cluster{replicated: replicated{tb: tb}}
	binary := lookup(tb)
	opts = append([]Option{
		WithClusterMode(),
		WithArgs("--cluster-node-timeout", milliseconds(failureTimeout), "--repl-diskless-sync-delay", "0"),
	}, opts...)
	for range 2 * clusterMasters {
		c.servers = append(c.servers, newServer(tb, binary, opts))
	}
	startAll(tb, c.servers)
	if proxied {
		c.announce("cluster-announce-port")
	}
	c.shareSlots()
	c.meet()
	c.replicate()
	c.AwaitOK()
	c.AwaitReplicas()
	return c
}

// shareSlots assigns slots to the masters. The epochs decide from the beginning which assignment counts.
func (c *Cluster) shareSlots() {
	c.tb.Helper()
	for i, s := range c.servers {
		id, err := s.Client().ClusterMyID(c.tb.Context()).Result()
		c.check(err, "ask for the ID of %s", s.Addr())
		c.ids = append(c.ids, id)
		c.do(s, "CLUSTER", "SET-CONFIG-EPOCH", i+1)
		if i < clusterMasters {
			first, next := clusterSlots*i/clusterMasters, clusterSlots*(i+1)/clusterMasters
			c.do(s, "CLUSTER", "ADDSLOTSRANGE", first, next-1)
		}
	}
}

// meet introduces every server to every other, which is faster than gossip.
func (c *Cluster) meet() {
	c.tb.Helper()
	for _, s := range c.servers {
		for _, other := range c.servers {
			if s != other {
				host, port := hostPort(c.addr(other))
				c.do(s, "CLUSTER", "MEET", host, port, other.busPort)
			}
		}
	}
}

// replicate makes the last servers replicas, as soon as they know their masters.
func (c *Cluster) replicate() {
	c.tb.Helper()
	for i := range clusterMasters {
		replica, id := c.servers[clusterMasters+i], c.ids[i]
		c.await("the server knows its master", func() error {
			return replica.Client().ClusterReplicate(c.tb.Context(), id).Err()
		})
	}
}

func (c *Cluster) do(s *Server, args ...any) {
	c.tb.Helper()
	c.check(s.Client().Do(c.tb.Context(), args...).Err(), "%v at %s", args, s.Addr())
}

// Addrs returns the addresses for clients.
func (c *Cluster) Addrs() (addrs []string) {
	for _, s := range c.servers {
		addrs = append(addrs, c.addr(s))
	}
	return addrs
}

// Slot returns the slot of a key.
func (c *Cluster) Slot(key string) int {
	c.tb.Helper()
	slot, err := c.running()[0].Client().ClusterKeySlot(c.tb.Context(), key).Result()
	c.check(err, "ask for the slot of %q", key)
	return int(slot)
}

// MasterOf returns the master that has the slot of key, according to all running servers.
func (c *Cluster) MasterOf(key string) (master *Server) {
	c.tb.Helper()
	slot := c.Slot(key)
	c.await("all servers know the master of "+key, func() (err error) {
		master, err = c.agreedMaster(slot)
		return err
	})
	return master
}

// ReplicaOf returns the running replica of a master.
func (c *Cluster) ReplicaOf(master *Server) (replica *Server) {
	c.tb.Helper()
	id := c.idOf(master)
	c.await("a server is the replica of "+master.Addr(), func() error {
		for _, s := range c.running() {
			masterID, err := c.masterIDOf(s)
			if err != nil {
				return err
			}
			if masterID == id {
				replica = s
				return nil
			}
		}
		return errors.New("none is")
	})
	return replica
}

// Failover runs CLUSTER FAILOVER on the replica of key's master. It returns when all servers know the new master.
func (c *Cluster) Failover(key string) {
	c.tb.Helper()
	replica, slot := c.ReplicaOf(c.MasterOf(key)), c.Slot(key)
	var asked time.Time
	c.await("the replica is the master", func() error {
		if time.Since(asked) > 6*time.Second { // the servers abandon a failover after 5s
			asked = time.Now()
			_ = replica.Client().Do(c.tb.Context(), "CLUSTER", "FAILOVER").Err()
		}
		master, err := c.agreedMaster(slot)
		if err == nil && master != replica {
			err = errors.New("it is not yet")
		}
		return err
	})
}

// AwaitOK waits until every running server accepts commands for every slot, and all agree on the master of each slot.
func (c *Cluster) AwaitOK() {
	c.tb.Helper()
	c.await("the Cluster takes commands", c.Err)
}

// AddReplica gives a master a second replica, which it takes from another master. The Cluster needs
// --cluster-migration-barrier 2, or it takes the replica back.
func (c *Cluster) AddReplica(master *Server) {
	c.tb.Helper()
	c.do(c.ReplicaOf(c.mastersBut(master)[0]), "CLUSTER", "REPLICATE", c.idOf(master))
	c.AwaitReplicas()
}
