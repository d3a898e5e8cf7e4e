package record

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/redlock"
)

// Candidate makes the Locks of one candidate, and remembers the highest epoch that it has observed. It is safe for concurrent use.
type Candidate struct {
	Manager    *redlock.Manager
	Keys       Keys
	HasEpochs  bool
	FenceFloor func(context.Context) (uint64, error) // the user's; may be nil

	mu       sync.Mutex
	maxEpoch uint64
}

// NoteEpoch notes an observed epoch, and returns the highest one. The next term exceeds it even if Redis loses its counter.
func (c *Candidate) NoteEpoch(epoch uint64) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.maxEpoch = max(c.maxEpoch, epoch)
	return c.maxEpoch
}

// Timeout bounds a call of FenceFloor.
type Timeout struct {
	After time.Duration
	Name  string // for the error
}

// NewLock returns the Lock for one attempt to begin a term.
func (c *Candidate) NewLock(ttl time.Duration, metadata string, floorTimeout Timeout, opts ...redlock.LockOption) *redlock.Lock {
	opts = append(opts, redlock.WithExpiry(ttl), redlock.WithAttempts(1), redlock.WithMetadata(metadata))
	if c.HasEpochs {
		opts = append(opts, redlock.WithQuorumFencing(c.Keys.Epoch), redlock.WithFenceFloor(func(ctx context.Context) (uint64, error) {
			floor, err := c.callFenceFloor(ctx, floorTimeout)
			return max(floor, c.NoteEpoch(0)), err
		}))
	}
	return c.Manager.NewLock(c.Keys.Lease, opts...)
}

func (c *Candidate) callFenceFloor(ctx context.Context, timeout Timeout) (uint64, error) {
	if c.FenceFloor == nil {
		return 0, nil
	}
	bounded, cancel := context.WithTimeout(ctx, timeout.After)
	defer cancel()
	floor, err := c.FenceFloor(bounded)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		// err is not wrapped: a DeadlineExceeded would say that the caller has given up.
		err = fmt.Errorf("Config.FenceFloor: no result within %s, %v: %v", timeout.Name, timeout.After, err)
	}
	return floor, err
}
