// Package redisnodes provides the Redis servers of one election in virtual time, and Managers for them.
package redisnodes

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

// leaseKey is the key of the election with the namespace "ns" and the name "name".
const leaseKey = "{ns/name}:lease"

// Servers is one Redis, or the nodes of a Redlock.
type Servers []*miniredis.Miniredis

// Start starts n servers in the current bubble.
func Start(t *testing.T, n int) Servers {
	var s Servers
	for range n {
		m, _ := bubble.Redis(t)
		s = append(s, m)
	}
	return s
}

// InBoth runs a test in a bubble with one server, and with three.
func InBoth(t *testing.T, test func(t *testing.T, s Servers)) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d nodes", n), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, Start(t, n)) })
		})
	}
}

// Manager returns a Manager with its own connections.
func (s Servers) Manager(t *testing.T) *redlock.Manager {
	t.Helper()
	var nodes []redlock.Node
	for _, m := range s {
		c := redis.NewClient(bubble.Options(bubble.NewLink(m).Dial))
		t.Cleanup(func() { _ = c.Close() })
		nodes = append(nodes, c)
	}
	return managerOf(t, nodes)
}

// Remote returns a Manager, and its network, which a test can interrupt.
func (s Servers) Remote(t *testing.T) (*redlock.Manager, Network) {
	t.Helper()
	var nodes []redlock.Node
	var links Network
	for _, m := range s {
		link := bubble.NewLink(m)
		nodes = append(nodes, link.Client(t))
		links = append(links, link)
	}
	return managerOf(t, nodes), links
}

func managerOf(t *testing.T, nodes []redlock.Node) *redlock.Manager {
	t.Helper()
	m, err := redlock.NewWithConfig(redlock.Config{}, nodes...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

// WithID gives the servers an ID, which miniredis lacks.
func (s Servers) WithID(id string) Servers { return s.WithInfo("master_replid:" + id) }

// WithInfo sets the lines with which the servers answer INFO.
func (s Servers) WithInfo(lines ...string) Servers {
	for _, m := range s {
		memredis.SetInfo(m, lines...)
	}
	return s
}

// HasLease reports whether any server has the lease of the election ns/name.
func (s Servers) HasLease() bool {
	for _, m := range s {
		if m.Exists(leaseKey) {
			return true
		}
	}
	return false
}

// DeleteLease deletes the lease of the election ns/name on all servers.
func (s Servers) DeleteLease() {
	for _, m := range s {
		m.Del(leaseKey)
	}
}

// Network has the links between one process and the servers.
type Network []*bubble.Link

// Each calls f for every link.
func (n Network) Each(f func(*bubble.Link)) {
	for _, l := range n {
		f(l)
	}
}

// Silence drops all traffic.
func (n Network) Silence() { n.Each((*bubble.Link).Silence) }

// Mend ends every fault.
func (n Network) Mend() { n.Each((*bubble.Link).Mend) }
