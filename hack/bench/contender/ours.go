package contender

import (
	"errors"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

// ours is this library.
type ours struct {
	variant  string // the name of the contender
	settings Settings
	client   *redis.Client
	manager  *redlock.Manager
}

func openOurs(variant string, s Settings) (*ours, error) {
	client := dial(s)
	manager, err := redlock.NewWithConfig(redlock.Config{Expiry: s.TTL}, client)
	if err != nil {
		return nil, errors.Join(err, client.Close())
	}
	return &ours{variant, s, client, manager}, nil
}

func (o *ours) Mutex(name string) Mutex { return o.newLock(name) }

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
	return o.client.Close()
}
