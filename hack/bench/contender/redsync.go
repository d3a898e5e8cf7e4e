package contender

import (
	"context"
	"math"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
)

// redsyncSession is redsync with its go-redis adapter. The delay between two attempts is its default, 50 to 250 ms at random.
type redsyncSession struct {
	clients
	redsync *redsync.Redsync
	ttl     time.Duration
}

func openRedsync(s Settings) Session { return newRedsync(dialNodes(s), s.TTL) }

func newRedsync(all clients, ttl time.Duration) redsyncSession {
	var pools []redis.Pool
	for _, client := range all {
		pools = append(pools, goredis.NewPool(client))
	}
	return redsyncSession{all, redsync.New(pools...), ttl}
}

func (r redsyncSession) Mutex(name string) Mutex {
	return redsyncMutex{r.redsync.NewMutex(name,
		redsync.WithExpiry(r.ttl),
		redsync.WithFailFast(true),
		redsync.WithTries(math.MaxInt32), // Lock waits until its context ends
	)}
}

type redsyncMutex struct{ mutex *redsync.Mutex }

func (m redsyncMutex) TryLock(ctx context.Context) error { return m.mutex.TryLockContext(ctx) }
func (m redsyncMutex) Lock(ctx context.Context) error    { return m.mutex.LockContext(ctx) }

func (m redsyncMutex) Unlock(ctx context.Context) error {
	ok, err := m.mutex.UnlockContext(ctx)
	if !ok && err == nil {
		return redsync.ErrFailed
	}
	return err
}
