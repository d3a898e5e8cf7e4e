package redistest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	numSentinels   = 3
	sentinelQuorum = 2
	sentinelName   = "leases"

	// failoverTimeout is, among others, the time after which Sentinels retry a failed failover.
	failoverTimeout = 5 * time.Second
)

// Sentinel is a primary with one replica and three Sentinels. When a server has not answered for a second, they consider it
// failed, and promote the replica. Methods fail the test on errors, so call them from the test's goroutine.
type Sentinel struct {
	replicated
	sentinels []*Server
}

// StartSentinel starts a primary, its replica, with opts, and Sentinels. It waits until the Sentinels know each other and all
// data is replicated.
func StartSentinel(tb testing.TB, opts ...Option) *Sentinel {
	tb.Helper()
	return startSentinel(tb, 1, false, opts)
}

// StartProxiedSentinel is StartSentinel with a proxy for the primary and one for the replica, which clients, Sentinels and
// replication use.
func StartProxiedSentinel(tb testing.TB, opts ...Option) *Sentinel {
	tb.Helper()
	return startSentinel(tb, 1, true, opts)
}

// StartSentinelWithTwoReplicas is StartProxiedSentinel with another replica.
func StartSentinelWithTwoReplicas(tb testing.TB, opts ...Option) *Sentinel {
	tb.Helper()
	return startSentinel(tb, 2, true, opts)
}

func startSentinel(tb testing.TB, replicas int, proxied bool, opts []Option) *Sentinel {
	tb.Helper()
	d := &Sentinel{replicated: replicated{tb: tb}}
	d.servers = StartN(tb, 1+replicas, append([]Option{WithArgs("--repl-diskless-sync-delay", "0")}, opts...)...)
	if proxied {
		d.announce("replica-announce-port")
	}
	primary := d.servers[0]
	host, port := hostPort(d.addr(primary))
	for _, replica := range d.servers[1:] {
		d.check(replica.Client().ReplicaOf(tb.Context(), host, port).Err(), "make a replica")
	}
	d.AwaitReplicas()
	// A Sentinel reads the state of the primary at once, and again only ten seconds later.
	d.await("the primary counts its replica as connected", func() error {
		info, err := primary.Client().Info(tb.Context(), "replication").Result()
		if err == nil && strings.Count(info, "state=online") < replicas {
			err = errors.New("it does not")
		}
		return err
	})
	d.watch(host, port)
	d.AwaitReady()
	return d
}

// watch starts the Sentinels.
func (d *Sentinel) watch(host, port string) {
	d.tb.Helper()
	config := strings.Join([]string{
		fmt.Sprintf("sentinel monitor %s %s %s %d", sentinelName, host, port, sentinelQuorum),
		fmt.Sprintf("sentinel down-after-milliseconds %s %s", sentinelName, milliseconds(failureTimeout)),
		fmt.Sprintf("sentinel failover-timeout %s %s", sentinelName, milliseconds(failoverTimeout)),
	}, "\n") + "\n"
	binary := lookup(d.tb)
	for range numSentinels {
		s := newServer(d.tb, binary, []Option{func(s *Server) { s.sentinel = config }})
		d.sentinels = append(d.sentinels, s)
	}
	startAll(d.tb, d.sentinels)
}

// Name returns the master name that the Sentinels use.
func (d *Sentinel) Name() string { return sentinelName }

// Addrs returns the addresses of the Sentinels.
func (d *Sentinel) Addrs() (addrs []string) {
	for _, s := range d.sentinels {
		addrs = append(addrs, s.Addr())
	}
	return addrs
}

// Sentinels returns the Sentinel processes.
func (d *Sentinel) Sentinels() []*Server { return d.sentinels }

// AwaitReady waits until every Sentinel knows the others and a replica that can be promoted.
func (d *Sentinel) AwaitReady() {
	d.tb.Helper()
	d.await("the Sentinels are ready", func() error {
		for _, s := range d.sentinels {
			info, err := d.ask(s, "MASTER")
			if err != nil {
				return err
			}
			if info["num-other-sentinels"] != fmt.Sprint(numSentinels-1) || info["num-slaves"] != fmt.Sprint(len(d.servers)-1) || info["flags"] != "master" {
				return fmt.Errorf("%s knows %s others and %s replicas, and of the primary that it is %s",
					s.Addr(), info["num-other-sentinels"], info["num-slaves"], info["flags"])
			}
		}
		return nil
	})
}

// Primary waits until all Sentinels name the same primary, and returns it.
func (d *Sentinel) Primary() (primary *Server) {
	d.tb.Helper()
	d.await("all Sentinels agree on the primary", func() (err error) {
		primary, err = d.agreedPrimary()
		return err
	})
	return primary
}

// Replica returns the other server.
func (d *Sentinel) Replica() *Server {
	d.tb.Helper()
	primary := d.Primary()
	return d.servers[slices.IndexFunc(d.servers, func(s *Server) bool { return s != primary })]
}

// Err returns nil if all Sentinels name the same primary, and it runs as one. Otherwise it returns what is wrong.
func (d *Sentinel) Err() error {
	primary, err := d.agreedPrimary()
	if err != nil {
		return err
	}
	if !primary.isRunning() {
		return errors.New("the primary does not run")
	}
	info, err := primary.Client().Info(d.tb.Context(), "replication").Result()
	if err == nil && !strings.Contains(info, "role:master") {
		err = errors.New("the primary is still a replica")
	}
	return err
}

// Failover runs SENTINEL FAILOVER. It returns when all Sentinels know the new primary.
func (d *Sentinel) Failover() {
	d.tb.Helper()
	replica := d.Replica()
	d.await("a Sentinel begins the failover", func() error {
		return d.sentinels[0].Client().Do(d.tb.Context(), "SENTINEL", "FAILOVER", sentinelName).Err()
	})
	d.await("the replica is the primary", func() error {
		primary, err := d.agreedPrimary()
		if err == nil && primary != replica {
			err = errors.New("it is not yet")
		}
		return err
	})
}

func (d *Sentinel) agreedPrimary() (primary *Server, err error) {
	for _, s := range d.sentinels {
		if !s.isRunning() {
			continue
		}
		info, err := d.ask(s, "MASTER")
		if err != nil {
			return nil, err
		}
		said := d.at(info["ip"] + ":" + info["port"])
		if said == nil || primary != nil && primary != said {
			return nil, fmt.Errorf("%s says that it is %s:%s", s.Addr(), info["ip"], info["port"])
		}
		primary = said
	}
	if primary == nil {
		return nil, errors.New("no Sentinel runs")
	}
	return primary, nil
}

func (d *Sentinel) ask(s *Server, about string) (map[string]string, error) {
	words, err := s.Client().Do(d.tb.Context(), "SENTINEL", about, sentinelName).Result()
	if err != nil {
		return nil, err
	}
	info := make(map[string]string)
	switch words := words.(type) {
	case map[any]any:
		for k, v := range words {
			info[fmt.Sprint(k)] = fmt.Sprint(v)
		}
	case []any:
		for i := 0; i+1 < len(words); i += 2 {
			info[fmt.Sprint(words[i])] = fmt.Sprint(words[i+1])
		}
	}
	return info, nil
}
