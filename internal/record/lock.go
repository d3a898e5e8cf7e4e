package record

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/redlock"
)

// Candidate reads the lease and makes the Locks of one candidate, with a lock delay. It is safe for concurrent use.
type Candidate struct {
	*redlock.Witness
	Keys Keys

	manager    *redlock.Manager
	counterKey string // "" without epochs
	fenceFloor func(context.Context) (uint64, error)
}

// NewCandidate returns a Candidate. fenceFloor is the user's, and may be nil.
func NewCandidate(m *redlock.Manager, keys Keys, hasEpochs bool, fenceFloor func(context.Context) (uint64, error), log logr.Logger) *Candidate {
	c := &Candidate{Keys: keys, manager: m, fenceFloor: fenceFloor}
	if hasEpochs {
		c.counterKey = keys.Epoch
	}
	c.Witness = m.NewWitness(keys.Lease, c.counterKey, log)
	return c
}

// Timeout bounds a call of FenceFloor.
type Timeout struct {
	After time.Duration
	Name  string // for the error
}

// NewLock returns the Lock for one attempt to begin a term.
func (c *Candidate) NewLock(ttl time.Duration, metadata string, floorTimeout Timeout, opts ...redlock.LockOption) *redlock.Lock {
	opts = append(opts, redlock.WithExpiry(ttl), redlock.WithAttempts(1), redlock.WithMetadata(metadata), redlock.WithLockDelay(c.Witness))
	if c.counterKey != "" {
		opts = append(opts, redlock.WithQuorumFencing(c.counterKey))
	}
	if c.fenceFloor != nil {
		opts = append(opts, redlock.WithFenceFloor(func(ctx context.Context) (uint64, error) { return c.callFenceFloor(ctx, floorTimeout) }))
	}
	return c.manager.NewLock(c.Keys.Lease, opts...)
}

func (c *Candidate) callFenceFloor(ctx context.Context, timeout Timeout) (uint64, error) {
	bounded, cancel := context.WithTimeout(ctx, timeout.After)
	defer cancel()
	floor, err := c.fenceFloor(bounded)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		// err is not wrapped: a DeadlineExceeded would say that the caller has given up.
		err = fmt.Errorf("Config.FenceFloor: no result within %s, %v: %v", timeout.Name, timeout.After, err)
	}
	return floor, err
}
