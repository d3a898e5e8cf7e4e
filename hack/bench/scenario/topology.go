package scenario

import (
	"context"

	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

// topology has the servers of a scenario.
type topology struct {
	nodes  []*servers.Redis
	addrs  []string // as the contenders reach them
	closes []func()
}

func (s *Scenario) start(ctx context.Context) (t *topology, err error) {
	t = new(topology)
	if s.Stores != nil {
		return t, nil
	}
	defer func() {
		if err != nil {
			t.close()
		}
	}()
	for range max(s.Nodes, 1) {
		r, err := servers.StartRedis(ctx)
		if err != nil {
			return t, err
		}
		t.nodes, t.closes = append(t.nodes, r), append(t.closes, func() { _ = r.Close() })
		if s.Replicated {
			replica, err := r.StartReplica(ctx)
			if err != nil {
				return t, err
			}
			t.closes = append(t.closes, func() { _ = replica.Close() })
		}
		addr := r.Addr
		if s.RoundTrip > 0 {
			link, err := servers.StartLink(addr, s.RoundTrip)
			if err != nil {
				return t, err
			}
			addr, t.closes = link.Addr, append(t.closes, link.Close)
		}
		t.addrs = append(t.addrs, addr)
	}
	if s.Fault != nil {
		broken, err := s.Fault()
		if err != nil {
			return t, err
		}
		t.addrs, t.closes = append(t.addrs, broken.Addr), append(t.closes, broken.Close)
	}
	return t, nil
}

func (t *topology) close() {
	for _, end := range t.closes {
		end()
	}
}

// flush empties the servers before the next contender.
func (t *topology) flush(ctx context.Context) error {
	for _, n := range t.nodes {
		if err := n.Client.FlushAll(ctx).Err(); err != nil {
			return err
		}
	}
	return nil
}
