// Package inspect asks Redis servers how they are set up, and reports what endangers leases.
package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// maxQuestions is the largest number of commands for one server. It includes one for the topology of a Cluster, but not the commands that
// only a few servers get.
const maxQuestions = 6

// Inspection says which nodes to ask, and what their leases need.
type Inspection struct {
	Nodes   []transport.Client
	Timeout time.Duration     // Timeout applies to each question.
	Spawn   func(func()) bool // Spawn starts a goroutine, or reports false.
	Logger  logr.Logger       // Logger gets the questions that were refused.

	NeedsPersistence bool
	Volatile         bool
	HasAddressTTL    bool
	ReplicaAcks      int
}

// Judge asks all nodes at once.
func (in *Inspection) Judge(ctx context.Context) (v Verdict) {
	var servers []*server
	for _, r := range in.inspectAll(ctx) {
		servers = append(servers, r.servers...)
		if r.err != nil {
			v.Faults = append(v.Faults, describeFault(r.node, "", r.err))
		}
	}
	for _, s := range servers {
		s.judge(in, &v)
	}
	v.Faults = slices.Concat(v.Faults, dependentNodes(servers), clockFaults(servers))
	return v
}

// report is the answers of one node.
type report struct {
	node    int
	servers []*server
	err     error
}

// inspectAll returns a report for each node, at the timeout or the end of ctx at the latest.
func (in *Inspection) inspectAll(ctx context.Context) []report {
	within := maxQuestions * in.Timeout
	if in.ReplicaAcks > 0 {
		within += in.Timeout
	}
	all, reports := make([]report, len(in.Nodes)), make(chan report, len(in.Nodes))
	for node := range all {
		all[node] = report{node: node, err: transport.NoAnswer{Within: within}}
		in.Spawn(func() {
			servers, err := in.inspect(ctx, node)
			reports <- report{node, servers, err}
		})
	}
	bounded, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for range all {
		select {
		case r := <-reports:
			all[r.node] = r
		case <-bounded.Done():
		}
	}
	return all
}

// server is the answers of one Redis server. An answer is empty if the server refused it.
type server struct {
	node int    // node is the index in Inspection.Nodes.
	addr string // addr is empty unless the node is a Cluster or a Ring.
	err  error  // err says why the server stopped answering.

	// These fields hold the answers to INFO, CONFIG GET, TIME and CLUSTER NODES, in that order.
	info    wire.Info
	config  map[string]string
	clock   *clock
	cluster *membership

	scripts error // scripts says why scripts are forbidden, or is nil.
	plain   bool  // The client does not support Clusters.
	wait    error // wait says why WAIT is refused. WAIT is tried only where it is needed or could be.
	tooOld  bool  // The server does not know SET with KEEPTTL.

	sentinel *redis.Options // sentinel has the options of a client that asks Sentinel, and is nil for other clients.
}

// clock is how far a server's clock is ahead of localTime, plus or minus the margin.
type clock struct{ ahead, margin time.Duration }

// membership is a server's place in its Redis Cluster.
type membership struct {
	id      string
	members map[string]bool
}

// inspect inspects all servers of a node.
func (in *Inspection) inspect(ctx context.Context, node int) ([]*server, error) {
	var err error
	var mu sync.Mutex
	var servers []*server
	each := func(ctx context.Context, c *redis.Client) error {
		s := &server{node: node, addr: c.Options().Addr}
		s.inspect(ctx, in, c)
		mu.Lock()
		defer mu.Unlock()
		servers = append(servers, s)
		return nil
	}
	switch n := in.Nodes[node].(type) {
	case interface { // A Cluster must match first, because its ForEachShard includes the replicas.
		ForEachMaster(context.Context, func(context.Context, *redis.Client) error) error
	}:
		err = n.ForEachMaster(ctx, each)
	case interface { // A Ring matches here.
		ForEachShard(context.Context, func(context.Context, *redis.Client) error) error
	}:
		err = n.ForEachShard(ctx, each)
	case transport.Processor:
		s := &server{node: node}
		if c, ok := n.(interface{ Options() *redis.Options }); ok {
			s.plain = true
			if transport.IsSentinel(c.Options()) {
				s.sentinel = c.Options()
			}
		}
		s.inspect(ctx, in, n)
		return []*server{s}, nil
	default:
		in.Logger.V(1).Info("Node not checked", "node", node, "reason", "the client has no Process")
		return nil, nil
	}
	if err == nil && len(servers) == 0 {
		err = errors.New("its client knows no server that is up")
	}
	return servers, err
}

func (s *server) inspect(ctx context.Context, in *Inspection, c transport.Processor) {
	put := func(cmd redis.Cmder) bool { return s.ask(ctx, in, c, cmd) }

	if info := redis.NewStringCmd(ctx, "INFO"); put(info) {
		s.info = wire.ParseInfo(info.Val())
	}
	if eval := redis.NewCmd(ctx, "EVAL", "return 1", 0); !put(eval) && transport.IsForbidden(eval.Err()) {
		s.scripts = eval.Err() // Other errors may come from a proxy, because the command has no key.
	}
	if claimsOldVersion(s.info["redis_version"]) { // Kvrocks claims an old version, but has all that scripts need.
		set := redis.NewCmd(ctx, "SET", "redlock:verify:"+wire.NewToken(), "", "XX", "KEEPTTL") // There is no such key to change.
		s.tooOld = !put(set) && redis.HasErrorPrefix(set.Err(), "syntax error")
	}
	if replicas := s.info.Replicas(); in.ReplicaAcks > 0 || replicas > 0 && s.hasFixedServers() {
		wait := redis.NewCmd(ctx, "WAIT", min(replicas, 1), 1) // Kvrocks refuses 0, and Redis would wait for a missing replica.
		if !put(wait) && s.err == nil {
			s.wait = wait.Err()
		}
	}
	setting := "save"
	if s.info["aof_enabled"] == "1" {
		setting = "appendfsync"
	}
	if config := redis.NewMapStringStringCmd(ctx, "CONFIG", "GET", setting); put(config) {
		s.config = config.Val()
	}
	asked := localTime()
	if t := redis.NewTimeCmd(ctx, "TIME"); put(t) {
		trip := localTime().Sub(asked)
		s.clock = &clock{ahead: t.Val().Sub(asked.Add(trip / 2)), margin: trip / 2}
	}
	if s.info.IsCluster() {
		if nodes := redis.NewStringCmd(ctx, "CLUSTER", "NODES"); put(nodes) {
			s.cluster = parseClusterNodes(nodes.Val())
		}
	}
}

// hasFixedServers reports whether the server is a primary of Sentinel or of a Cluster.
func (s *server) hasFixedServers() bool { return s.sentinel != nil || s.info.IsCluster() }

// ask sends one command, and reports whether it succeeded. After a refusal the server still gets the next commands. After any other error
// it gets none.
func (s *server) ask(ctx context.Context, in *Inspection, c transport.Processor, cmd redis.Cmder) bool {
	if s.err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, in.Timeout)
	defer cancel()
	_ = c.Process(ctx, cmd) // The command carries the error.
	err := cmd.Err()
	switch {
	case err == nil:
		return true
	// The command is forbidden, or unknown to the server or a proxy.
	case transport.IsReply(err) && !transport.IsUnavailable(err):
		in.Logger.V(1).Info("Check skipped", "node", s.node, "address", s.addr, "command", cmd.Name(), "reason", err.Error())
	default:
		s.err = fmt.Errorf("%s failed: %w", strings.ToUpper(cmd.Name()), err)
	}
	return false
}

var origin = time.Now()

// localTime returns the time of a monotonic clock, which does not change when somebody sets the wall clock.
func localTime() time.Time { return origin.Add(time.Since(origin)) }

// parseClusterNodes reads the reply to CLUSTER NODES: a line for every member, with its ID, address and flags.
func parseClusterNodes(text string) *membership {
	c := &membership{members: make(map[string]bool)}
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) < 3 {
			continue
		}
		c.members[words[0]] = true
		if strings.Contains(words[2], "myself") {
			c.id = words[0]
		}
	}
	return c
}
