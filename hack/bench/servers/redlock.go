package servers

import (
	"context"
	"net"
)

// Redlock is three of PlainRedis.
func Redlock(ctx context.Context, s *Store) error { return s.runNodes(ctx, 3) }

// RedlockOfFive is five of PlainRedis.
func RedlockOfFive(ctx context.Context, s *Store) error { return s.runNodes(ctx, 5) }

// RedlockWithASilentNode is two of PlainRedis, and a socket that nobody reads. That is how a frozen server looks to its clients.
func RedlockWithASilentNode(ctx context.Context, s *Store) error {
	silent, err := net.Listen("tcp", loopback+":0")
	if err != nil {
		return err
	}
	s.Nodes = append(s.Nodes, silent.Addr().String())
	s.closes = append(s.closes, func() { _ = silent.Close() })
	return s.runNodes(ctx, 2)
}

func (s *Store) runNodes(ctx context.Context, n int) error {
	for range n {
		if err := PlainRedis(ctx, s); err != nil {
			return err
		}
		s.Nodes = append(s.Nodes, s.Addr)
	}
	return nil
}
