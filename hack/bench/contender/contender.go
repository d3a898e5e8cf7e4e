// Package contender wraps the compared lock libraries in the same few methods, with the settings that their documentation
// recommends.
package contender

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

// The names of the contenders in reports.
const (
	Floor            = "floor" // written by hand with go-redis; what the others are compared with
	Ours             = "go-redlock"
	OursFenced       = "go-redlock, fenced"
	OursDelayed      = "go-redlock, lock delay"
	OursCancellable  = "go-redlock, context that can end"
	OursAutoPipeline = "go-redlock over AutoPipeline"
	Redsync          = "redsync"
	Redislock        = "bsm/redislock"
	Rueidislock      = "rueidislock"

	OursElection = "go-redlock, election"
	Etcd         = "etcd"
	KubeLease    = "client-go Lease"
)

// Peers are the other libraries.
var Peers = []string{Redsync, Redislock, Rueidislock, Etcd, KubeLease}

// Candidates are compared in elections.
var Candidates = []string{OursElection, OursFenced, Etcd, KubeLease}

// Settings are the settings of a measurement.
type Settings struct {
	Addrs []string      // of one server, or of the independent nodes of Redlock
	TTL   time.Duration // of every lease
	Renew time.Duration // how often a lease is renewed while it is held; 0: never

	ReplicaAcks int // only the floor and this library wait for them

	Token, CAFile string // of an API server
}

// Session is a contender that is connected to its nodes.
type Session interface {
	// Mutex returns a handle for the lease of that name. Only Held may be called concurrently.
	Mutex(name string) Mutex
	// Key returns the Redis key of the lease of that name.
	Key(name string) string
	// Close ends all activity of the session. Leases expire.
	Close() error
}

// Mutex is a handle for one lease.
type Mutex interface {
	// TryLock acquires the lease if it is free.
	TryLock(ctx context.Context) error
	// Lock waits for the lease until ctx ends.
	Lock(ctx context.Context) error
	// Unlock releases the lease. It returns nil if a majority has released it.
	Unlock(ctx context.Context) error
	// Held reports whether the contender considers the lease held.
	Held() bool
}

var openers = map[string]func(Settings) (Session, error){
	Floor:            openFloor,
	Ours:             openOurs,
	OursFenced:       openOursFenced,
	OursDelayed:      openOursDelayed,
	OursCancellable:  openOursCancellable,
	OursAutoPipeline: openOursAutoPipeline,
	Redsync:          openRedsync,
	Redislock:        openRedislock,
	Rueidislock:      openRueidislock,
}

// Open connects the contender of that name.
func Open(name string, s Settings) (Session, error) {
	open, known := openers[name]
	if !known {
		return nil, fmt.Errorf("no contender is called %q", name)
	}
	session, err := open(s)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", name, err)
	}
	return session, nil
}

// PoolSize is the pool size of every go-redis client. All other options are defaults.
const PoolSize = 100

func dial(addr string) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: addr, PoolSize: PoolSize})
}

func dialAll(addrs []string) []*redis.Client {
	clients := make([]*redis.Client, len(addrs))
	for i, addr := range addrs {
		clients[i] = dial(addr)
	}
	return clients
}
