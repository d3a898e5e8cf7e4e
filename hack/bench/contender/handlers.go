package contender

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

// Handler is one replica of the request handler in docs/locks.md, with connections of its own.
// It is safe for concurrent use.
type Handler interface {
	// Do runs work under the lock that all replicas share. It waits for at most maxWait.
	Do(ctx context.Context, maxWait time.Duration, work func()) error
	Close() error
}

// OpenHandler connects one replica of the contender of that name.
func OpenHandler(name string, s Settings) (Handler, error) {
	switch name {
	case OursTwo, OursFive, OursTwoFenced:
		o, err := openOurs(name, s)
		return oursHandler{o}, err
	case Redsync:
		return openRedsyncHandler(s), nil
	}
	return nil, fmt.Errorf("no handler is called %q", name)
}

// Replicas returns how many Handlers of a contender compete.
func Replicas(name string) int {
	if name == OursFive {
		return 5
	}
	return 2
}

const (
	busyKey   = "{busy}:lock"
	busyFence = "{busy}:fence"
)

type oursHandler struct{ *ours }

func (h oursHandler) Do(ctx context.Context, maxWait time.Duration, work func()) error {
	opts := []redlock.LockOption{redlock.WithMaxWait(maxWait)}
	if h.variant == OursTwoFenced {
		opts = append(opts, redlock.WithQuorumFencing(busyFence))
	}
	return h.manager.Do(ctx, busyKey, func(context.Context) error {
		work()
		return nil
	}, opts...)
}

// These are the best settings that we found for redsync on loopback: see hack/bench/README.md.
const (
	redsyncTimeout = 5 * time.Millisecond   // of one try
	redsyncDelay   = 100 * time.Millisecond // the longest pause between two tries

	// redsyncUnlockTimeout keeps a node that hangs from blocking the request for seconds.
	redsyncUnlockTimeout = 100 * time.Millisecond
)

type redsyncHandler struct{ redsyncSession }

func openRedsyncHandler(s Settings) Handler {
	var all clients
	for _, addr := range s.Nodes {
		all = append(all, redis.NewClient(&redis.Options{
			Addr: addr, PoolSize: PoolSize,
			// Without these, go-redis ignores the timeout of a try, and retries a dead node.
			ContextTimeoutEnabled: true, MaxRetries: -1, DialerRetries: 1,
		}))
	}
	return redsyncHandler{newRedsync(all, s.TTL)}
}

func (h redsyncHandler) Do(ctx context.Context, maxWait time.Duration, work func()) error {
	// The wait ends between two tries. A deadline on ctx could cancel the release of a failed
	// try, which would block the key until it expires.
	end := time.Now().Add(maxWait)
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	nextDelay := func(int) time.Duration {
		delay := rand.N(redsyncDelay)
		if delay > time.Until(end) {
			giveUp()
		}
		return delay
	}
	mutex := h.redsync.NewMutex(busyKey,
		redsync.WithExpiry(h.ttl),
		redsync.WithTimeoutFactor(float64(redsyncTimeout)/float64(h.ttl)),
		redsync.WithRetryDelayFunc(nextDelay),
		redsync.WithTries(math.MaxInt32),
	)
	if err := mutex.LockContext(waiting); err != nil {
		return err
	}
	work()
	release, cancel := context.WithTimeout(ctx, redsyncUnlockTimeout)
	defer cancel()
	_, _ = mutex.UnlockContext(release) // the work is done, so the request has succeeded
	return nil
}
