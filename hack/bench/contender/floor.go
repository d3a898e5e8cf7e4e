package contender

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

var releaseScript = redis.NewScript(`if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`)

// floor is the minimum of hand-written commands with go-redis: it does not wait, reports no loss and undoes nothing.
type floor struct {
	client *redis.Client
	ttl    time.Duration
}

func (f floor) Mutex(name string) Mutex { return &floorMutex{floor: f, key: name} }
func (f floor) Close() error            { return f.client.Close() }

type floorMutex struct {
	floor
	key, token string
}

func (m *floorMutex) TryLock(ctx context.Context) error {
	var random [20]byte
	_, _ = rand.Read(random[:]) // it never fails
	m.token = hex.EncodeToString(random[:])
	granted, err := m.client.SetNX(ctx, m.key, m.token, m.ttl).Result()
	if err == nil && !granted {
		return errors.New("somebody else has the lease")
	}
	return err
}

func (m *floorMutex) Lock(context.Context) error { return errors.ErrUnsupported }

func (m *floorMutex) Unlock(ctx context.Context) error {
	deleted, err := releaseScript.Run(ctx, m.client, []string{m.key}, m.token).Int()
	if err == nil && deleted == 0 {
		return errors.New("the lease was gone")
	}
	return err
}
