//go:build envtest

package baddays

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const (
	patience     = 3 * time.Minute // for what must happen
	electionName = "operator"
)

// cell is one election of two replicas. It shares only the API server with other cells.
type cell struct {
	pace
	t     *testing.T
	row   row
	setup setup

	cluster              *rest.Config
	api                  kubernetes.Interface
	namespace, leaseName string
	plane                *controlPlane // It is nil unless the row has an incident.
	cronBinary           string
	newObjects           int

	redis, standby *redistest.Server // standby replicates redis, if the row needs that
	replicas       [2]*replica
	history        history
	running        sync.WaitGroup // the kubelets
}

// newCell returns a cell whose replicas have not started.
func (run run) newCell(t *testing.T, r row, s setup, number int) *cell {
	cluster, plane := run.server.Config, run.planes[r.incident]
	if plane != nil {
		cluster = plane.Config
	}
	api, err := kubernetes.NewForConfig(cluster)
	must.Succeed(t, err)
	c := &cell{
		pace: run.pace, t: t, row: r, setup: s, cluster: cluster, plane: plane, api: api,
		namespace: fmt.Sprintf("%s-%s-%d", r.name, s.name, number), leaseName: electionName, cronBinary: run.cronBinary,
	}
	c.createNamespace(c.namespace)
	c.create(oldObject)
	if r.hasPeriodicObject {
		c.create(periodicObject)
	}
	c.redis = redistest.Start(t, redistest.WithArgs("--repl-diskless-sync-delay", "0"))
	if r.hasStandby {
		c.startStandby()
	}
	c.addReplicas()
	return c
}

// inAnotherCluster returns a cell with the same keys in the same Redis. A Lease of its own stands for its own API server.
func (c *cell) inAnotherCluster() *cell {
	other := &cell{
		pace: c.pace, t: c.t, row: c.row, setup: c.setup,
		cluster: c.cluster, api: c.api, namespace: c.namespace, leaseName: "other-cluster", redis: c.redis,
	}
	other.addReplicas()
	return other
}

func (c *cell) startStandby() {
	host, port, err := net.SplitHostPort(c.redis.Addr())
	must.Succeed(c.t, err)
	c.standby = redistest.Start(c.t, redistest.WithArgs("--replicaof", host, port))
	c.await("the standby has the data", func() bool {
		return strings.Contains(c.standby.Client().Info(c.t.Context(), "replication").Val(), "master_link_status:up")
	})
}

func (c *cell) addReplicas() {
	for i := range c.replicas {
		c.replicas[i] = c.newReplica(i)
	}
	c.t.Cleanup(func() {
		c.running.Wait()
		c.t.Log(&c.history)
	})
}

// A row begins after one of these.

func leaderAndFollower(c *cell) {
	c.replicas[0].start()
	c.leader().await(reconciled, time.Time{})
	c.replicas[1].start()
	c.settle()
}

func oneReplica(c *cell) {
	c.replicas[0].start()
	c.leader().await(reconciled, time.Time{})
	c.settle()
}

func noReplica(*cell) {}

// halfARollout leaves the leader with a Lease alone, whatever the column.
func halfARollout(c *cell) {
	c.replicas[0].setup = leaseAlone
	leaderAndFollower(c)
}

// install starts both replicas. It returns when the first has started, because the time to load a program is not the election's.
func (c *cell) install() (firstStart time.Time) {
	firstStart = c.replicas[0].start()
	c.replicas[1].start()
	return firstStart
}

// leader waits until exactly one replica leads, and returns it.
func (c *cell) leader() *replica {
	var index int
	c.await("one replica leads", func() (found bool) {
		index, found = c.history.soleLeader()
		return found
	})
	return c.replicas[index]
}

func (c *cell) other(r *replica) *replica { return c.replicas[1-r.index] }

func (c *cell) await(what string, holds func() bool) { wait.Within(c.t, patience, what, holds) }
