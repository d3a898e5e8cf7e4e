//go:build servers

package clients

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// onCluster returns a Cluster client, with some options changed.
type onCluster func(t *testing.T, c *redistest.Cluster) redlock.Node

func clusterClient(change func(*redis.ClusterOptions)) onCluster {
	return func(t *testing.T, c *redistest.Cluster) redlock.Node {
		o := &redis.ClusterOptions{Addrs: c.Addrs()}
		change(o)
		return closing(t, redis.NewClusterClient(o))
	}
}

var oddOnCluster = map[string]onCluster{
	"ReadOnly":              clusterClient(func(o *redis.ClusterOptions) { o.ReadOnly = true }),
	"RouteByLatency":        routeByLatency,
	"RouteRandomly":         clusterClient(func(o *redis.ClusterOptions) { o.RouteRandomly = true }),
	"Protocol 2":            clusterClient(func(o *redis.ClusterOptions) { o.Protocol = 2 }),
	"ContextTimeoutEnabled": clusterClient(func(o *redis.ClusterOptions) { o.ContextTimeoutEnabled = true }),
	"MaxRetries -1":         clusterClient(func(o *redis.ClusterOptions) { o.MaxRetries = -1 }),
	"MaxRetries 10":         clusterClient(func(o *redis.ClusterOptions) { o.MaxRetries = 10 }),
	"MaxRedirects 1":        clusterClient(func(o *redis.ClusterOptions) { o.MaxRedirects = 1 }),
	"PoolSize 1":            clusterClient(func(o *redis.ClusterOptions) { o.PoolSize = 1 }),
	"UniversalClient": func(t *testing.T, c *redistest.Cluster) redlock.Node {
		return closing(t, redis.NewUniversalClient(&redis.UniversalOptions{Addrs: c.Addrs()}))
	},
	"UniversalClient, ReadOnly": func(t *testing.T, c *redistest.Cluster) redlock.Node {
		return closing(t, redis.NewUniversalClient(&redis.UniversalOptions{Addrs: c.Addrs(), ReadOnly: true, RouteRandomly: true}))
	},
}

// routeByLatency returns a client whose connections wait until their node is complete: go-redis starts to measure the latency
// of a new node before it has written the node's last field, which the race detector reports.
func routeByLatency(t *testing.T, c *redistest.Cluster) redlock.Node {
	var incomplete sync.Mutex
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:          c.Addrs(),
		RouteByLatency: true,
		NewClient: func(o *redis.Options) *redis.Client {
			incomplete.Lock()
			return redis.NewClient(o)
		},
		Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			incomplete.Lock()
			defer incomplete.Unlock()
			return new(net.Dialer).DialContext(ctx, network, addr)
		},
	})
	client.OnNewNode(func(*redis.Client) { incomplete.Unlock() }) // go-redis calls it after its own hooks
	return closing(t, client)
}

// Leases work with each client, and commands go only to the master of their key.
func TestOddClientsOfACluster(t *testing.T) {
	t.Parallel()
	c := redistest.StartCluster(t)
	for _, s := range c.Servers() {
		must.Succeed(t, s.Client().ConfigResetStat(t.Context()).Err())
	}
	var masters []*redistest.Server
	t.Run("life", func(t *testing.T) {
		for name, client := range oddOnCluster {
			key := "{" + redistest.Key(t) + "}" // each somewhere else
			masters = append(masters, c.MasterOf(key))
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				holder, waiter := newManager(t, patient, client(t, c)), newManager(t, patient, client(t, c))
				wantLife(t, holder, waiter, key, key+"-fence", func() {})
			})
		}
	})
	for _, s := range c.Servers() {
		isMaster := false
		for _, m := range masters {
			isMaster = isMaster || s == m
		}
		switch n := commandsForLeases(t, s); {
		case isMaster && n == 0:
			t.Errorf("%s has leases, and no command came", s.Addr())
		case !isMaster && n > 0:
			t.Errorf("%s has no lease, and %d commands for leases came", s.Addr(), n)
		}
	}
}

// commandsForLeases returns the number of commands for leases that a server has received from clients. A replica also counts the
// replicated writes of its master, but these commands are never replicated.
func commandsForLeases(t *testing.T, s *redistest.Server) (n int) {
	t.Helper()
	stats, err := s.Client().InfoMap(t.Context(), "commandstats").Result()
	must.Succeed(t, err)
	for name := range stats["Commandstats"] {
		switch command := strings.TrimPrefix(name, "cmdstat_"); command {
		case "get", "pttl", "ttl", "eval", "evalsha", "exists":
			n++
		}
	}
	return n
}

// The hash tag keeps lease, counter and release channel together.
func TestOddKeysOnACluster(t *testing.T) {
	t.Parallel()
	c := redistest.StartCluster(t)
	plain := clusterClient(func(*redis.ClusterOptions) {})
	holder, waiter := newManager(t, patient, plain(t, c)), newManager(t, patient, plain(t, c))
	for name, key := range oddKeys {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantLife(t, holder, waiter, key, key+":fence", func() {})
		})
	}
}

// The first use returns the error, also for Lock, which does not wait, and leaves no key. It does not matter whether one master
// has both slots or two have one each.
func TestLeaseAndCounterInDifferentSlots(t *testing.T) {
	t.Parallel()
	c := redistest.StartCluster(t)
	m := newManager(t, patient, clusterClient(func(*redis.ClusterOptions) {})(t, c))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	kinds := make(map[bool]bool) // whether one master has both
	for len(kinds) < 2 {
		key := redistest.Key(t)
		counter := key + "-fence"
		if c.Slot(key) == c.Slot(counter) {
			continue
		}
		kinds[c.MasterOf(key) == c.MasterOf(counter)] = true
		for _, fencing := range []redlock.LockOption{redlock.WithFencingToken(counter), redlock.WithQuorumFencing(counter)} {
			l := m.NewLock(key, fencing)
			for name, call := range map[string]func(context.Context) error{"TryLock": l.TryLock, "Lock": l.Lock} {
				err := call(ctx)
				if err == nil || errors.Is(err, context.DeadlineExceeded) {
					t.Fatalf("%s: %v", name, err)
				}
				for _, word := range []string{key, "CROSSSLOT", "hash tag"} {
					if !strings.Contains(err.Error(), word) {
						t.Errorf("%s does not mention %q: %v", name, word, err)
					}
				}
			}
		}
		if n := c.MasterOf(key).Client().Exists(ctx, key).Val(); n != 0 {
			t.Errorf("%q is left behind", key)
		}
	}
}
