package contender

import (
	"context"
	"errors"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

// ours is this library with one node, or with the nodes of Redlock.
type ours struct {
	settings Settings
	clients  []*redis.Client
	manager  *redlock.Manager
	fenced   bool
	delayed  bool

	cancellable bool
}

func openOurs(s Settings) (Session, error) { return newOurs(s, plainNode) }

func openOursFenced(s Settings) (Session, error) {
	o, err := newOurs(s, plainNode)
	if err != nil {
		return nil, err
	}
	o.fenced = true
	return o, nil
}

func openOursDelayed(s Settings) (Session, error) {
	o, err := newOurs(s, plainNode)
	if err != nil {
		return nil, err
	}
	o.fenced, o.delayed = true, true
	return o, nil
}

// openOursCancellable uses contexts that can be cancelled.
func openOursCancellable(s Settings) (Session, error) {
	o, err := newOurs(s, plainNode)
	if err != nil {
		return nil, err
	}
	o.cancellable = true
	return o, nil
}

func openOursAutoPipeline(s Settings) (Session, error) {
	return newOurs(s, func(c *redis.Client) (redlock.Node, error) { return c.AutoPipeline() })
}

func plainNode(c *redis.Client) (redlock.Node, error) { return c, nil }

func newOurs(s Settings, nodeOf func(*redis.Client) (redlock.Node, error)) (*ours, error) {
	o := &ours{settings: s, clients: dialAll(s.Addrs)}
	nodes := make([]redlock.Node, len(o.clients))
	for i, c := range o.clients {
		var err error
		if nodes[i], err = nodeOf(c); err != nil {
			return nil, errors.Join(err, closeAll(o.clients))
		}
	}
	var err error
	if o.manager, err = redlock.NewWithConfig(redlock.Config{Expiry: s.TTL, ReplicaAcks: s.ReplicaAcks}, nodes...); err != nil {
		return nil, errors.Join(err, closeAll(o.clients))
	}
	return o, nil
}

func (o *ours) Key(name string) string { return "{" + name + "}:lock" }

func (o *ours) Mutex(name string) Mutex {
	var opts []redlock.LockOption
	if o.settings.Renew > 0 {
		opts = append(opts, redlock.WithAutoRenew(o.settings.Renew))
	}
	if o.fenced {
		opts = append(opts, redlock.WithQuorumFencing("{"+name+"}:fence")) // on one node it is WithFencingToken
	}
	if o.delayed {
		opts = append(opts, redlock.WithLockDelay(o.manager.NewWitness(o.Key(name), "{"+name+"}:fence", logr.Logger{})))
	}
	m := oursMutex{o.manager.NewLock(o.Key(name), opts...)}
	if o.cancellable {
		return cancellableMutex{m}
	}
	return m
}

// Close ignores the error about a client that still waits for a silent node. Closing the client ends that.
func (o *ours) Close() error {
	_ = o.manager.Close()
	return closeAll(o.clients)
}

type oursMutex struct{ lease *redlock.Lock }

func (m oursMutex) TryLock(ctx context.Context) error { return m.lease.TryLock(ctx) }
func (m oursMutex) Lock(ctx context.Context) error    { return m.lease.Lock(ctx) }
func (m oursMutex) Held() bool                        { return m.lease.Held() }

func (m oursMutex) Extend(ctx context.Context, ttl time.Duration) error {
	return m.lease.Extend(ctx, ttl)
}

// cancellableMutex acquires the lease with a context that can be cancelled.
type cancellableMutex struct{ oursMutex }

func (m cancellableMutex) TryLock(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return m.oursMutex.TryLock(ctx)
}

// Unlock ignores a minority that did not answer, like the other contenders.
func (m oursMutex) Unlock(ctx context.Context) error {
	err := m.lease.Unlock(ctx)
	var missed *redlock.QuorumError
	if errors.As(err, &missed) && !errors.Is(err, redlock.ErrLockLost) {
		return nil
	}
	return err
}

func closeAll(clients []*redis.Client) error {
	var errs []error
	for _, c := range clients {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}
