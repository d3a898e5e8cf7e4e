//go:build chaos && linux

package chaos

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"
	"golang.org/x/sys/unix"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/redlock"
)

const look = 5 * time.Millisecond // between two looks of a leader whether it leads

const orderVariable = "CHAOS_CANDIDATE"

// order is what a candidate's process is told to do.
type order struct {
	Name  string
	Kind  kind
	TTL   time.Duration
	Addrs []string // one: a single Redis; more: Redlock
	Guard bool     // Config.RestartGuard
	Floor floor

	Connects bool // it uses package connect, and not its own clients

	Cluster   bool   // Addrs are those of a Cluster
	Primary   string // what Sentinels, at Addrs, call it
	Shards    int    // there are, if the candidate is a member that shares them out
	Forgetful bool   // a failover may lose the counter: then an epoch can come twice, and what is protected refuses it
}

// manager returns the Manager of the process, and a function that closes it and its clients.
func (o *order) manager(logger logr.Logger) (_ *redlock.Manager, closeAll func(), _ error) {
	config := redlock.Config{Expiry: o.TTL, RestartGuard: o.Guard, Logger: logger}
	if !o.Connects {
		nodes, closeNodes := o.nodes()
		m, err := redlock.NewWithConfig(config, nodes...)
		return m, func() { _ = m.Close(); closeNodes() }, err
	}
	address := strings.Join(o.Addrs, ",")
	switch {
	case o.Cluster:
		address = "redis-cluster://" + address
	case o.Primary != "":
		address = "redis-sentinel://" + address + "?master_name=" + o.Primary
	}
	conn, err := connect.Open(connect.Config{Addresses: []string{address}, Manager: config})
	if err != nil {
		return nil, nil, err
	}
	return conn.Manager, func() { _ = conn.Close() }, nil
}

// nodes returns a client for each node, and closes them.
func (o *order) nodes() (nodes []redlock.Node, closeAll func()) {
	var clients []redis.UniversalClient
	switch {
	case o.Cluster:
		clients = append(clients, redis.NewClusterClient(&redis.ClusterOptions{Addrs: o.Addrs}))
	case o.Primary != "":
		clients = append(clients, redis.NewFailoverClient(&redis.FailoverOptions{MasterName: o.Primary, SentinelAddrs: o.Addrs}))
	default:
		for _, addr := range o.Addrs {
			clients = append(clients, redis.NewClient(&redis.Options{Addr: addr}))
		}
	}
	for _, client := range clients {
		nodes = append(nodes, client)
	}
	return nodes, func() {
		for _, client := range clients {
			_ = client.Close()
		}
	}
}

// kind is by what a candidate is elected.
type kind string

const (
	byElector       kind = "election"
	byLeaderElector kind = "LeaderElector" // client-go's own, over resourcelock
	byShards        kind = "shards"        // for each shard that is assigned to it
	byEverything    kind = "everything"    // elections, shards, jobs and locks side by side
)

// event is what a candidate tells, a line each.
type event struct {
	What         what
	Shard        int // of works
	Epoch        uint64
	Call, Return int64  // in ns on a clock that all processes share: it happened in between
	Fault        string // what must not be

	Lease string `json:",omitzero"` // of held
	Tick  int64  `json:",omitzero"` // of held, if the lease is that of a job
	Usage usage  `json:",omitzero"` // of uses
}

type what string

const (
	begins   what = "begins"   // its life, and will heed a signal to end
	acquires what = "acquires" // the lease, with this epoch
	leads    what = "leads"    // it has just looked
	works    what = "works"    // on a shard, all the time from Call to Return
	held     what = "held"     // a lease, for one whole term from Call to Return
	uses     what = "uses"     // these resources; it was asked with SIGUSR1
	wrong    what = "wrong"
)

// now reads the clock that all processes share.
func now() int64 {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		panic(err)
	}
	return ts.Nano()
}

// floor is a folder with a file for each epoch that a leader has begun with. It stands for a protected resource that knows
// the highest epoch, and nobody who is frozen can keep others from it.
type floor string

func (f floor) highest(context.Context) (uint64, error) {
	files, err := os.ReadDir(string(f)) // sorted
	if err != nil || len(files) == 0 {
		return 0, err
	}
	return strconv.ParseUint(files[len(files)-1].Name(), 10, 64)
}

// raise fails with fs.ErrExist if the epoch was used before.
func (f floor) raise(epoch uint64) error {
	file, err := os.OpenFile(filepath.Join(string(f), fmt.Sprintf("%020d", epoch)), os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return file.Close()
}
