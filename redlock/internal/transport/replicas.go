package transport

import (
	"context"
	"errors"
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

// Unconfirmed returns why too few replicas have confirmed a Replicated command that was answered, or nil. nil proves nothing for a
// command that wrote nothing.
func (c *Command) Unconfirmed() error { return c.unconfirmed }

var errNoPrimary = errors.Join(errNotSent, errors.New("the client does not know which primary of the Cluster has the key"))

// executeAndWait is execute with one WAIT behind the commands: the timeouts of several would add up.
func (s *sender) executeAndWait(ctx context.Context, commands []*Command) {
	p, _ := s.client.(pipeliner)
	if s.primary != nil { // a pipeline of the Cluster client would send WAIT to any primary
		p = s.primary
	} else if s.IsCluster() {
		s.onNoAnswer()
		reject(errNoPrimary, commands...)
		return
	}
	within := s.Timeout / 2
	pipe, wait := s.pipelineOf(ctx, p, commands), redis.NewCmd(ctx, "WAIT", s.ReplicaAcks, max(within.Milliseconds(), 1))
	_ = pipe.Process(ctx, noRetry{wait})
	_, batchErr := pipe.Exec(ctx)
	n, err := wait.Int()
	if err != nil {
		err = Uncertain(fmt.Errorf("WAIT, which Config.ReplicaAcks needs, failed: %w", err))
	} else if n < s.ReplicaAcks {
		err = fmt.Errorf("%d replicas confirmed it within %v, and Config.ReplicaAcks is %d", n, within, s.ReplicaAcks)
		if n == 0 {
			s.discardIdle()
		}
	}
	for _, c := range commands {
		c.unconfirmed = err
		s.complete(c, batchErr)
	}
}
