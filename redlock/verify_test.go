package redlock_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"
	"github.com/go-logr/logr/funcr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// wantFaults fails the test unless err joins one error for each of wants, with all its words.
func wantFaults(t *testing.T, err error, wants ...[]string) {
	t.Helper()
	var faults []error
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		faults = joined.Unwrap()
	} else if err != nil {
		t.Fatalf("error is %v, want faults that are joined", err)
	}
	if len(faults) != len(wants) {
		t.Fatalf("there are %d faults, want %d:\n%v", len(faults), len(wants), err)
	}
	for i, words := range wants {
		for _, w := range append(words, "redlock: node ") {
			if !strings.Contains(faults[i].Error(), w) {
				t.Errorf("fault %q does not say %q", faults[i], w)
			}
		}
	}
}

func connect(t *testing.T, servers ...*redistest.Server) []redlock.Node {
	t.Helper()
	var nodes []redlock.Node
	for _, s := range servers {
		nodes = append(nodes, dial(t, s.Addr()))
	}
	return nodes
}

func TestVerifyPersistence(t *testing.T) {
	everysec := redistest.WithArgs("--appendonly", "yes", "--appendfsync", "everysec")
	snapshots := redistest.WithArgs("--save", "3600 1")
	nothing := redistest.WithArgs()
	for _, c := range []struct {
		name            string
		how             redistest.Option
		single, redlock string // what is wrong
	}{
		{"always", redistest.WithAOF(), "", ""},
		{"every second", everysec, "", "appendfsync is everysec"},
		{"snapshots", snapshots, "", "appendonly is no"},
		{"nothing", nothing, "no persistence", "appendonly is no"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for mode, want := range map[int]string{1: c.single, 3: c.redlock} {
				servers := redistest.StartN(t, mode, c.how)
				var faults [][]string
				for i := range servers {
					if want != "" {
						faults = append(faults, []string{fmt.Sprintf("node %d:", i), want, "set "})
					}
				}
				m := realManager(t, connect(t, servers...), redlock.Config{})
				wantFaults(t, m.Verify(t.Context()), faults...)
				wantFaults(t, realManager(t, connect(t, servers...), redlock.Config{Volatile: true}).Verify(t.Context()))

				// The guard covers this, unless there are counters.
				m = realManager(t, connect(t, servers...), redlock.Config{RestartGuard: true})
				wantFaults(t, m.Verify(t.Context()))
				m.NewLock("k", redlock.WithMetadata("m"))
				wantFaults(t, m.Verify(t.Context()))
				m.NewLock("k", redlock.WithQuorumFencing("f"))
				wantFaults(t, m.Verify(t.Context()), faults...)
			}
		})
	}
}

func TestVerifyEviction(t *testing.T) {
	for _, c := range []struct {
		limit, policy string
		fault         bool
	}{
		{"0", "noeviction", false},
		{"0", "allkeys-lru", false},
		{"100mb", "noeviction", false},
		{"100mb", "allkeys-lru", true},
		{"100mb", "volatile-lru", false},
		{"100mb", "volatile-ttl", false},
	} {
		t.Run(c.policy+" "+c.limit, func(t *testing.T) {
			s := redistest.Start(t, redistest.WithAOF(), redistest.WithArgs("--maxmemory", c.limit, "--maxmemory-policy", c.policy))
			var want [][]string
			if c.fault {
				want = [][]string{{"node 0", c.policy, "104857600", "noeviction"}}
			}
			wantFaults(t, realManager(t, connect(t, s), redlock.Config{}).Verify(t.Context()), want...)
			wantFaults(t, realManager(t, connect(t, s), redlock.Config{Volatile: true}).Verify(t.Context()))
		})
	}
}

func TestVerifyIndependence(t *testing.T) {
	servers := redistest.StartN(t, 3, redistest.WithAOF())
	a, b, c := servers[0], servers[1], servers[2]
	wantFaults(t, realManager(t, connect(t, a, b, c), redlock.Config{}).Verify(t.Context()))
	wantFaults(t, realManager(t, connect(t, a, b, a), redlock.Config{}).Verify(t.Context()),
		[]string{"node 2", "the same server as node 0"})
	wantFaults(t, realManager(t, connect(t, a, a, a), redlock.Config{}).Verify(t.Context()),
		[]string{"node 1", "as node 0"}, []string{"node 2", "as node 0"}, []string{"node 2", "as node 1"})

	host, port, err := net.SplitHostPort(a.Addr())
	must.Succeed(t, err)
	must.Succeed(t, b.Client().ReplicaOf(t.Context(), host, port).Err())
	wantFaults(t, realManager(t, connect(t, a, b, c), redlock.Config{}).Verify(t.Context()),
		[]string{"node 1", "replica of " + a.Addr(), "primary"})
	wantFaults(t, realManager(t, connect(t, b), redlock.Config{}).Verify(t.Context()),
		[]string{"node 0", "replica"})
}

// newCluster returns primaries of one Redis Cluster that share the slots. All but the last have AOF.
func newCluster(t *testing.T, n int) []*redistest.Server {
	t.Helper()
	var servers []*redistest.Server
	for i := range n {
		persistence := redistest.WithAOF()
		if i == n-1 {
			persistence = redistest.WithArgs()
		}
		servers = append(servers, redistest.Start(t, redistest.WithClusterMode(), persistence))
	}
	ctx := t.Context()
	for i, s := range servers {
		must.Succeed(t, s.Client().ClusterAddSlotsRange(ctx, i*16384/n, (i+1)*16384/n-1).Err())
		must.Succeed(t, s.Client().Do(ctx, "CLUSTER", "SET-CONFIG-EPOCH", i+1).Err())
	}
	for _, s := range servers[1:] {
		host, port, err := net.SplitHostPort(s.Addr())
		must.Succeed(t, err)
		bus := s.Client().ConfigGet(ctx, "cluster-port").Val()["cluster-port"]
		must.Succeed(t, servers[0].Client().Do(ctx, "CLUSTER", "MEET", host, port, bus).Err())
	}
	for _, s := range servers {
		wait.For(t, "the cluster is whole", func() bool {
			return strings.Contains(s.Client().ClusterInfo(ctx).Val(), "cluster_state:ok")
		})
	}
	return servers
}

func TestVerifyCluster(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	alone := redistest.Start(t, redistest.WithClusterMode(), redistest.WithAOF())
	other := redistest.Start(t, redistest.WithAOF())

	// Servers of two clusters, or of none, are independent. But a plain client does not follow the slots.
	plain := func(node int) []string { return []string{fmt.Sprintf("node %d", node), "redis.NewClusterClient"} }
	wantFaults(t, realManager(t, connect(t, members[0], alone, other), redlock.Config{}).Verify(t.Context()), plain(0), plain(1))
	wantFaults(t, realManager(t, connect(t, members[0], other, members[1]), redlock.Config{}).Verify(t.Context()), plain(0), plain(2),
		[]string{"node 2", "the same Redis Cluster as node 0", "independent"})

	// All primaries of a Cluster are checked.
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{members[0].Addr()}})
	t.Cleanup(func() { _ = cluster.Close() })
	m := realManager(t, []redlock.Node{cluster}, redlock.Config{OperationTimeout: time.Second})
	wantFaults(t, m.Verify(t.Context()), []string{"node 0 (" + members[2].Addr() + ")", "no persistence"})
	nodes := append(connect(t, other, members[0]), cluster)
	wantFaults(t, realManager(t, nodes, redlock.Config{OperationTimeout: time.Second, RestartGuard: true}).Verify(t.Context()),
		plain(1), []string{"node 2", "as node 1"})

	// The guard reads the uptime of the primary that has the key.
	guarded := realManager(t, []redlock.Node{cluster}, redlock.Config{Expiry: time.Second, OperationTimeout: time.Second, RestartGuard: true, Attempts: 1})
	wait.For(t, "a guarded lease is granted", func() bool {
		l := guarded.NewLock("k")
		return l.TryLock(t.Context()) == nil && l.Unlock(t.Context()) == nil
	})
}

// A Ring of several shards is refused, because its client sends a key to another shard when its own does not answer.
func TestRingOfSeveralShardsIsRefused(t *testing.T) {
	ring := redis.NewRing(&redis.RingOptions{Addrs: map[string]string{"a": "127.0.0.1:1", "b": "127.0.0.1:2"}})
	t.Cleanup(func() { _ = ring.Close() })
	_, err := redlock.NewSingle(ring)
	if err == nil || !strings.Contains(err.Error(), "nodes[0] is a Ring of 2 shards") {
		t.Errorf("error is %v", err)
	}
}

func TestVerifyClocks(t *testing.T) {
	servers := redistest.StartN(t, 2, redistest.WithAOF())
	other := miniredis.RunT(t) // says little of itself, but its clock can be set
	var ahead atomic.Int64
	other.Server().SetPreHook(func(_ *server.Peer, cmd string, _ ...string) bool {
		if strings.EqualFold(cmd, "TIME") {
			other.SetTime(time.Now().Add(time.Duration(ahead.Load())))
		}
		return false
	})
	m := realManager(t, append(connect(t, servers...), dial(t, other.Addr())), redlock.Config{})
	for _, c := range []struct {
		ahead time.Duration
		want  []string
	}{
		{0, nil},
		{500 * time.Millisecond, nil},
		{-500 * time.Millisecond, nil},
		{2*time.Hour + 500*time.Millisecond, []string{"node 2", "2h0m0.", "ahead of that of node ", "NTP"}},
		{-3100 * time.Millisecond, []string{"node 2", "3.", "behind that of node ", "NTP"}},
	} {
		var want [][]string
		if c.want != nil {
			want = append(want, c.want)
		}
		ahead.Store(int64(c.ahead))
		wantFaults(t, m.Verify(t.Context()), want...)
	}
}

func TestVerifyReportsNodesThatDoNotAnswer(t *testing.T) {
	s := &site{servers: redistest.StartN(t, 3, redistest.WithAOF())}
	for _, srv := range s.servers {
		s.proxies = append(s.proxies, redistest.NewProxy(t, srv.Addr()))
	}
	const bound = 500 * time.Millisecond
	m := s.manager(t, redlock.Config{OperationTimeout: bound}, func(o *redis.Options) { o.ContextTimeoutEnabled = true })
	stubborn := s.manager(t, redlock.Config{OperationTimeout: bound}, withReadTimeout(time.Minute))
	s.proxies[1].Hold(redistest.ToClient)
	err := m.Verify(t.Context())
	wantFaults(t, err, []string{"node 1", "INFO"})
	wantIs(t, err, context.DeadlineExceeded)
	wantFaults(t, stubborn.Verify(t.Context()), []string{"node 1", "did not answer within 3s"})

	// Verify ends with ctx, and with the manager.
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	wantIs(t, stubborn.Verify(ctx), context.DeadlineExceeded)
	s.proxies[1].Release(redistest.ToClient)
	must.Succeed(t, m.Close())
	wantIs(t, m.Verify(t.Context()), redlock.ErrClosed)

	s.servers[2].Kill()
	wantFaults(t, stubborn.Verify(t.Context()), []string{"node 2"})
}

// Missing permissions are not an error, but are logged. The password is in no error.
func TestVerifyWithoutPermissions(t *testing.T) {
	s := redistest.Start(t) // without persistence
	for user, rights := range map[string][]string{"nobody": {"+eval"}, "informed": {"+info", "+eval"}, "unscripted": {"+info"}} {
		must.Succeed(t, s.Client().ACLSetUser(t.Context(), user, append([]string{"on", ">secret", "~*"}, rights...)...).Err())
	}
	as := func(user, password string) redlock.Node {
		c := redis.NewClient(&redis.Options{Addr: s.Addr(), Username: user, Password: password})
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	for _, c := range []struct {
		name   string
		node   redlock.Node
		faults [][]string
		logs   []string
	}{
		{"no rights", as("nobody", "secret"), nil, []string{"info", "config", "time", "NOPERM"}},
		{"INFO only", as("informed", "secret"), nil, []string{"config", "time"}},
		{"no scripts", as("unscripted", "secret"), [][]string{{"node 0", "scripts", "NOPERM", "EVAL"}}, nil},
		{"behind a proxy", answeredByAProxy(t, as("informed", "secret")), nil, []string{"info", "config", "time", "unsupported command"}},
		{"plain node", struct{ redlock.Node }{dial(t, s.Addr())}, nil, []string{"no Process"}},
		{"wrong password", as("nobody", "public"), [][]string{{"node 0", "WRONGPASS"}}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			var mu sync.Mutex
			var log strings.Builder
			cfg := redlock.Config{Logger: funcr.New(func(_, args string) {
				mu.Lock()
				defer mu.Unlock()
				log.WriteString(args + "\n")
			}, funcr.Options{Verbosity: 1})}
			err := realManager(t, []redlock.Node{c.node}, cfg).Verify(t.Context())
			wantFaults(t, err, c.faults...)
			mu.Lock()
			defer mu.Unlock()
			for _, w := range append(c.logs, "") {
				if !strings.Contains(log.String(), w) {
					t.Errorf("the log does not say %q:\n%s", w, &log)
				}
			}
			for _, text := range []string{log.String(), fmt.Sprint(err)} {
				if strings.Contains(text, "secret") || strings.Contains(text, "public") {
					t.Errorf("the password is in %q", text)
				}
			}
		})
	}
}

// answeredByAProxy makes a client receive the answers of a proxy that only forwards commands with a key.
func answeredByAProxy(t *testing.T, n redlock.Node) redlock.Node {
	t.Helper()
	n.(*redis.Client).AddHook(proxyHook{})
	return n
}

type proxyHook struct{}

func (proxyHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (proxyHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if cmd.Name() == "set" {
			return next(ctx, cmd)
		}
		cmd.SetErr(proxyError("unsupported command '" + cmd.Name() + "'"))
		return cmd.Err()
	}
}

func (proxyHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// proxyError is an error that Redis does not return.
type proxyError string

func (e proxyError) Error() string { return string(e) }
func (proxyError) RedisError()     {}

func TestVerifyNamesWhatReplicaAcksLacks(t *testing.T) {
	s := redistest.Start(t)
	m := realManager(t, connect(t, s), redlock.Config{Volatile: true, ReplicaAcks: 1})
	tooFew := []string{"ReplicaAcks is 1", "replicas is 0"}
	wantFaults(t, m.Verify(t.Context()), tooFew)
	must.Succeed(t, s.Client().ACLSetUser(t.Context(), "default", "-wait").Err())
	wantFaults(t, m.Verify(t.Context()), []string{"refuses WAIT", "+wait"}, tooFew)
}

func TestInspectJudgesASentinelClient(t *testing.T) {
	t.Parallel()
	d := redistest.StartSentinelWithTwoReplicas(t)
	c := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: d.Name(), SentinelAddrs: d.Addrs()})
	t.Cleanup(func() { _ = c.Close() })
	cfg := redlock.Config{Volatile: true, OperationTimeout: 5 * time.Second}
	open, err := realManager(t, []redlock.Node{c}, cfg).Inspect(t.Context())
	must.Succeed(t, errors.Join(append(open.Faults, err)...))
	wantFaults(t, errors.Join(open.Risks...), []string{"cut off", "set it to 1"})
	cfg.ReplicaAcks = 1
	v, err := realManager(t, []redlock.Node{c}, cfg).Inspect(t.Context())
	if err != nil || len(v.Faults)+len(v.Risks) > 0 || !strings.Contains(fmt.Sprint(v.Notes), "MaxRetries is 3, set -1") {
		t.Errorf("the verdict is %v (%v)", v, err)
	}
}

func TestAnnounceNamesARefusedTime(t *testing.T) {
	s := redistest.Start(t)
	must.Succeed(t, s.Client().ACLSetUser(t.Context(), "default", "-time").Err())
	m := realManager(t, connect(t, s), redlock.Config{})
	_, err := m.NewMembership("group").Announce(t.Context(), "", time.Minute, false)
	if err == nil || !strings.Contains(err.Error(), "shards need TIME") {
		t.Errorf("error is %v", err)
	}
}
