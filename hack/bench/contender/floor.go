package contender

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

var (
	errTaken = errors.New("somebody else has it")
	errGone  = errors.New("it was no longer there")
)

var (
	releaseScript = redis.NewScript(`if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`)
	renewScript   = redis.NewScript(`if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("PEXPIRE", KEYS[1], ARGV[2]) end return 0`)
)

// floorPause is the time between two attempts of the floor's Lock, which only waits for a slow node.
const floorPause = 50 * time.Millisecond

// openFloor opens the minimum of hand-written commands with go-redis: it reports no loss and undoes nothing.
func openFloor(s Settings) (Session, error) {
	clients := dialAll(s.Addrs)
	if len(clients) > 1 {
		return &floorRedlock{settings: s, clients: clients}, nil
	}
	f := &floor{settings: s, client: clients[0]}
	if s.Renew > 0 {
		if err := renewScript.Load(context.Background(), f.client).Err(); err != nil {
			return nil, errors.Join(err, f.client.Close())
		}
		f.renewals = startRenewals(f.client, s)
	}
	return f, nil
}

// floor uses one Redis.
type floor struct {
	settings Settings
	client   *redis.Client
	renewals *renewals // nil without renewal
}

func (f *floor) Key(name string) string { return name }

func (f *floor) Mutex(name string) Mutex { return &floorMutex{floor: f, key: name} }

func (f *floor) Close() error {
	if f.renewals != nil {
		f.renewals.close()
	}
	return f.client.Close()
}

type floorMutex struct {
	*floor
	key   string
	lease *pipelinedLease
	token string
}

func newToken() string {
	var b [20]byte
	_, _ = rand.Read(b[:]) // it never fails
	return hex.EncodeToString(b[:])
}

func (m *floorMutex) TryLock(ctx context.Context) error {
	m.token = newToken()
	granted, err := m.set(ctx)
	switch {
	case err != nil:
		return err
	case !granted:
		return errTaken
	}
	if m.renewals != nil {
		m.lease = m.renewals.add(m.key, m.token)
	}
	return nil
}

func (m *floorMutex) set(ctx context.Context) (granted bool, err error) {
	if m.settings.ReplicaAcks == 0 {
		return m.client.SetNX(ctx, m.key, m.token, m.settings.TTL).Result()
	}
	pipe := m.client.Pipeline()
	set, wait := pipe.SetNX(ctx, m.key, m.token, m.settings.TTL), pipe.Do(ctx, "WAIT", m.settings.ReplicaAcks, 250)
	_, err = pipe.Exec(ctx)
	acks, _ := wait.Int()
	return set.Val() && acks >= m.settings.ReplicaAcks, err
}

func (m *floorMutex) Lock(ctx context.Context) error { return tryUntil(ctx, m.TryLock) }

func tryUntil(ctx context.Context, try func(context.Context) error) error {
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(floorPause):
		}
	}
}

func (m *floorMutex) Unlock(ctx context.Context) error {
	if m.lease != nil {
		m.renewals.remove(m.lease)
		m.lease = nil
	}
	deleted, err := releaseScript.Run(ctx, m.client, []string{m.key}, m.token).Int()
	if err == nil && deleted == 0 {
		return errGone
	}
	return err
}

func (m *floorMutex) Held() bool { return m.lease == nil || m.lease.held.Load() }
