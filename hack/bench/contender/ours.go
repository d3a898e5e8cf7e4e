package contender

import (
	"context"
	"errors"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/redlock"
)

// ours is this library.
type ours struct {
	variant  string // the name of the contender
	settings Settings
	clients  clients
	manager  *redlock.Manager
}

func openOurs(variant string, s Settings) (*ours, error) {
	all := dialNodes(s)
	var nodes []redlock.Node
	for _, client := range all {
		nodes = append(nodes, client)
	}
	manager, err := redlock.NewWithConfig(redlock.Config{Expiry: s.TTL}, nodes...)
	if err != nil {
		return nil, errors.Join(err, all.Close())
	}
	return &ours{variant, s, all, manager}, nil
}

func (o *ours) Mutex(name string) Mutex { return ourMutex{o.newLock(name)} }

// ourMutex counts a release that a majority has confirmed as a success, as redsync does.
type ourMutex struct{ lock *redlock.Lock }

func (m ourMutex) TryLock(ctx context.Context) error { return m.lock.TryLock(ctx) }
func (m ourMutex) Lock(ctx context.Context) error    { return m.lock.Lock(ctx) }

func (m ourMutex) Extend(ctx context.Context, ttl time.Duration) error {
	return m.lock.Extend(ctx, ttl)
}

func (m ourMutex) Unlock(ctx context.Context) error {
	err := m.lock.Unlock(ctx)
	if failure, isOfNodes := err.(*redlock.QuorumError); isOfNodes && failure.Unwrap() == nil {
		return nil
	}
	return err
}

func (o *ours) newLock(name string) *redlock.Lock {
	key := "{" + name + "}:lock"
	var opts []redlock.LockOption
	if o.settings.Renew > 0 {
		opts = append(opts, redlock.WithAutoRenew(o.settings.Renew))
	}
	if o.variant != Ours {
		fence := "{" + name + "}:fence"
		opts = append(opts, redlock.WithQuorumFencing(fence)) // on one node it is WithFencingToken
		if o.variant == OursDelayed {
			opts = append(opts, redlock.WithLockDelay(o.manager.NewWitness(key, fence, logr.Logger{})))
		}
	}
	return o.manager.NewLock(key, opts...)
}

func (o *ours) Close() error {
	_ = o.manager.Close() // it fails while commands are in flight, which closing the client ends
	return o.clients.Close()
}
