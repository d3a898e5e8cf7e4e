//go:build servers

package servers

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// brief leaves a second between two renewals, in which a second leader would be seen.
var brief = durations{4 * time.Second, 3 * time.Second, time.Second}

// elections returns a contest for each kind of candidate, without a floor for the epochs.
func elections(t *testing.T, d func() deployment, config redlock.Config, suits func(string) bool, sentinelURL string) (contests []*contest) {
	t.Helper()
	for _, k := range []kind{byCommand, byShard, byElector, byLeaderElector} {
		contests = append(contests, newContest(t, d(), t.Name(), k, uniqueName(t, suits), brief,
			func(c *contest) { c.config, c.resource.noFloor, c.sentinelURL = config, true, sentinelURL }))
	}
	return contests
}

func do(t *testing.T, s *redistest.Server, command string) {
	t.Helper()
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	if err := s.Client().Do(t.Context(), args...).Err(); err != nil {
		t.Fatal(command, err)
	}
}

func evict(policy string) func(*testing.T, *redistest.Server) {
	return func(t *testing.T, s *redistest.Server) {
		do(t, s, "CONFIG SET maxmemory-policy "+policy)
		do(t, s, "CONFIG SET maxmemory 1")
		for range 20 { // each command evicts
			do(t, s, "PING")
		}
		do(t, s, "CONFIG SET maxmemory 0")
	}
}

func flush(t *testing.T, s *redistest.Server) { do(t, s, "FLUSHALL") }

// onLeases runs a command for each lease, with its key in place of %s.
func onLeases(command string) func(*testing.T, *redistest.Server) {
	return func(t *testing.T, s *redistest.Server) {
		for _, key := range s.Client().Keys(t.Context(), "*:lease").Val() {
			do(t, s, fmt.Sprintf(command, key))
		}
	}
}

// The judge of each contest checks that two never lead, and that epochs grow.
func TestRedisThatForgetsHasOneLeader(t *testing.T) {
	t.Parallel()
	empty := func(_ *testing.T, s *redistest.Server) { s.RestartEmpty() }
	for name, c := range map[string]struct {
		forget             func(*testing.T, *redistest.Server)
		newcomer, volatile bool
	}{
		"empty restart":              {empty, false, false},
		"empty restart and newcomer": {empty, true, true},
		"older snapshot":             {func(_ *testing.T, s *redistest.Server) { s.Restart() }, true, false},
		"volatile-lru":               {evict("volatile-lru"), true, false},
		"allkeys-lru":                {evict("allkeys-lru"), true, true},
		"flush":                      {flush, false, false},
		"flush and newcomer":         {flush, true, true},
		"deletion":                   {onLeases("DEL %s"), true, false},
		"early expiry":               {onLeases("PEXPIRE %s 1"), true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := redistest.StartN(t, 1)
			contests := elections(t, func() deployment { return onServers(s) }, redlock.Config{Volatile: c.volatile}, everywhere, "")
			for _, x := range contests {
				x.all()[1].end()
				x.all()[0].end()
			}
			do(t, s[0], "SAVE")
			for _, x := range contests {
				x.join("third")
				x.awaitTerm(2, time.Now(), backWithin)
				x.join("fourth")
			}
			time.Sleep(brief.retry * 5 / 4) // the follower has seen the term
			c.forget(t, s[0])
			back := time.Now()
			for _, x := range contests {
				if c.newcomer {
					x.join("newcomer")
				}
			}
			for _, x := range contests {
				x.awaitTerm(3, back, brief.lease+brief.retry)
			}
		})
	}
}

// beside is d, except that the first candidate reaches only the primary, and not through its proxy.
func beside(primary *redistest.Server, d deployment) func() deployment {
	return func() deployment {
		next := onServers([]*redistest.Server{primary})
		return func(t *testing.T) []redlock.Node {
			defer func() { next = d }()
			return next(t)
		}
	}
}

// successor returns the replica that has become a primary and has a replica itself, or nil.
func successor(t *testing.T, replicas []*redistest.Server) *redistest.Server {
	for _, s := range replicas {
		if info := s.Client().Info(t.Context(), "replication").Val(); strings.Contains(info, "role:master") && strings.Contains(info, "state=online") {
			return s
		}
	}
	return nil
}

// confirmsWrites reports whether a replica of s does. After a full synchronization it is online up to a second earlier.
func confirmsWrites(t *testing.T, s *redistest.Server) bool {
	pipe := s.Client().Pipeline()
	set, wait := pipe.Set(t.Context(), "any", 1, 0), pipe.Do(t.Context(), "WAIT", 1, 50)
	_, _ = pipe.Exec(t.Context())
	return set.Err() == nil && wait.Val() != int64(0) && wait.Err() == nil
}

// wantSecondTerms waits until each contest has a second term, one lock delay after the servers are back: they have a successor,
// all name it, and its writes are confirmed. Sentinels sometimes fail over twice, and then the time begins again.
func wantSecondTerms(t *testing.T, contests []*contest, replicas []*redistest.Server, named func(*redistest.Server) bool) {
	var primary *redistest.Server
	var back time.Time
	var confirmed bool
	for begin := time.Now(); len(contests) > 0; time.Sleep(50 * time.Millisecond) {
		if s := successor(t, replicas); s == nil || s != primary || !named(s) {
			primary, back, confirmed = s, time.Now(), false
		} else if !confirmed {
			confirmed = confirmsWrites(t, s)
			back = time.Now()
		}
		contests = slices.DeleteFunc(contests, func(x *contest) bool {
			switch h := x.judge.history(); {
			case len(h) > 1:
				t.Logf("%v: %s leads %v after the servers are back", x, h[1].Who, h[1].From.Sub(back))
			case x.judge.since(back) > x.firstContactWithin()+x.lease || time.Since(begin) > 90*time.Second:
				t.Errorf("%v: nobody leads, and the servers are back since %s: %s", x, back.Format("05.000"), x.logs())
			default:
				return false
			}
			return true
		})
	}
}

func replicasAmong(t *testing.T, servers []*redistest.Server, primaryAddr string) []*redistest.Server {
	_, port, _ := net.SplitHostPort(primaryAddr)
	return slices.DeleteFunc(slices.Clone(servers), func(s *redistest.Server) bool {
		return s.Client().InfoMap(t.Context(), "replication").Item("Replication", "master_port") != port
	})
}

func sentinelURL(d *redistest.Sentinel) string {
	return "redis-sentinel://" + strings.Join(d.Addrs(), ",") + "?master_name=" + d.Name()
}

// The old primary accepts writes all the time. The judge of each contest checks that two never lead, and that epochs grow.
func TestPrimaryIsCutOffTogetherWithTheLeader(t *testing.T) {
	t.Parallel()
	config := redlock.Config{ReplicaAcks: 1}
	t.Run("Sentinel", func(t *testing.T) {
		t.Parallel()
		d := redistest.StartSentinelWithTwoReplicas(t)
		primary := d.Primary()
		replicas := replicasAmong(t, d.Servers(), d.Proxy(primary).Addr())
		contests := elections(t, beside(primary, onSentinel(d)), config, everywhere, sentinelURL(d))
		d.Proxy(primary).Refuse()
		wantSecondTerms(t, contests, replicas, func(s *redistest.Server) bool { return d.Err() == nil && d.Primary() == s })
		do(t, primary, "SET any 1")
	})
	t.Run("Sentinel with one replica", func(t *testing.T) {
		t.Parallel()
		d := redistest.StartProxiedSentinel(t)
		primary, replica := d.Primary(), d.Replica()
		contests := elections(t, beside(primary, onSentinel(d)), config, everywhere, sentinelURL(d))
		d.Proxy(primary).Refuse()
		time.Sleep(2*brief.lease + brief.retry) // the old term and a lock delay would have ended
		for _, x := range contests {
			if x.leader() != nil || len(x.judge.history()) != 1 {
				t.Errorf("%v: somebody has led without a replica: %s", x, x.logs())
			}
		}
		d.Proxy(primary).Accept()
		wantSecondTerms(t, contests, []*redistest.Server{replica, primary}, func(s *redistest.Server) bool { return d.Err() == nil && d.Primary() == s })
	})
	t.Run("Cluster", func(t *testing.T) {
		t.Parallel()
		c := redistest.StartProxiedCluster(t, redistest.WithArgs("--cluster-migration-barrier", "2"))
		master := c.MasterOf("any")
		c.AddReplica(master)
		replicas := replicasAmong(t, c.Servers(), c.Proxy(master).Addr())
		contests := elections(t, beside(master, onCluster(c)), config, func(key string) bool { return c.MasterOf(key) == master }, "")
		c.CutOff(master)
		do(t, master, "CONFIG SET cluster-node-timeout 600000") // after this time it would refuse writes
		wantSecondTerms(t, contests, replicas, func(s *redistest.Server) bool { return c.Err() == nil && c.MasterOf("any") == s })
		do(t, master, "SET any 1")
	})
}
