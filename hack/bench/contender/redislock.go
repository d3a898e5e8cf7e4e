package contender

import (
	"context"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
)

// redislockDelay is the time between two attempts in redislock's own example.
const redislockDelay = 100 * time.Millisecond

// redislockSession is bsm/redislock.
type redislockSession struct {
	client *redis.Client
	ttl    time.Duration
}

func (r redislockSession) Mutex(name string) Mutex {
	return &redislockMutex{locker: redislock.New(r.client), name: name, ttl: r.ttl}
}

func (r redislockSession) Close() error { return r.client.Close() }

type redislockMutex struct {
	locker *redislock.Client
	name   string
	ttl    time.Duration
	lock   *redislock.Lock
}

func (m *redislockMutex) TryLock(ctx context.Context) (err error) {
	m.lock, err = m.locker.Obtain(ctx, m.name, m.ttl, nil)
	return err
}

func (m *redislockMutex) Lock(ctx context.Context) (err error) {
	m.lock, err = m.locker.Obtain(ctx, m.name, m.ttl, &redislock.Options{RetryStrategy: redislock.LinearBackoff(redislockDelay)})
	return err
}

func (m *redislockMutex) Unlock(ctx context.Context) error { return m.lock.Release(ctx) }
