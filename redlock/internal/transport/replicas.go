package transport

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"
)

// CanWait reports whether a client sends a pipeline over one connection, or can name a client that does. WAIT covers only the
// writes of its own connection.
func CanWait(client Client) bool {
	switch client.(type) {
	case autoPipeliner:
		return false
	case clusterClient, interface {
		pipeliner
		Options() *redis.Options
	}:
		return true
	default:
		return false
	}
}

// Unconfirmed returns why too few replicas have confirmed a Replicated command that was answered, or why a command that NeedsInfo may have
// been told of another server. Otherwise it returns nil, which proves nothing for a command that wrote nothing.
func (c *Command) Unconfirmed() error { return c.unconfirmed }

// appendWait adds one WAIT behind the commands of pipe: the timeouts of several would add up. When they have run, the result says why
// too few replicas have confirmed them, or returns nil.
func (s *sender) appendWait(ctx context.Context, pipe redis.Pipeliner) (unconfirmed func() error) {
	within := s.Timeout / 2
	wait := appendCommand(ctx, pipe, "WAIT", s.ReplicaAcks, max(within.Milliseconds(), 1))
	return func() error {
		n, err := wait.Int()
		switch {
		case err != nil:
			return Uncertain(fmt.Errorf("WAIT, which Config.ReplicaAcks needs, failed: %w", err))
		case n >= s.ReplicaAcks:
			return nil
		case n == 0:
			s.discardIdle()
		}
		return fmt.Errorf("%d replicas confirmed it within %v, and Config.ReplicaAcks is %d", n, within, s.ReplicaAcks)
	}
}
