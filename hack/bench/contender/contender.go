// Package contender wraps the compared locks and elections in the same few methods, with the settings that their documentation
// recommends.
package contender

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// The names of the contenders in reports.
const (
	Floor       = "hand-written" // commands with go-redis; what the lock libraries are compared with
	Ours        = "go-redlock"
	OursFenced  = "go-redlock, fenced"
	OursDelayed = "go-redlock, lock delay"
	Redsync     = "redsync"
	Redislock   = "bsm/redislock"
	Rueidislock = "rueidislock"

	OursElection = "go-redlock, election"
	Etcd         = "etcd"
	KubeLease    = "client-go Lease"

	OursTwo       = "go-redlock, 2 Managers"
	OursFive      = "go-redlock, 5 Managers"
	OursTwoFenced = "go-redlock, 2 with fencing"
)

var (
	// Libraries are compared as locks.
	Libraries = []string{Ours, Redsync, Redislock, Rueidislock}
	// Redlocks are the Libraries that can hold a lease on a majority of independent servers.
	Redlocks = []string{Ours, Redsync}
	// Candidates are compared in elections.
	Candidates = []string{OursElection, OursFenced, Etcd, KubeLease}
	// OurHandlers are the Handlers that use this library.
	OurHandlers = []string{OursTwo, OursFive, OursTwoFenced}
	// Handlers are compared on a busy key.
	Handlers = slices.Concat(OurHandlers, []string{Redsync})
)

// Settings are the settings of a measurement.
type Settings struct {
	Addr  string
	Nodes []string      // These are the addresses of a Redlock, in the place of Addr. Only go-redlock and redsync can use them.
	TTL   time.Duration // of every lease
	Renew time.Duration // how often a leader renews its lease; 0: never

	Token, CAFile string // of an API server
}

// Session is a lock library that is connected to Redis.
type Session interface {
	Mutex(name string) Mutex
	// Close ends all activity of the session. Leases expire.
	Close() error
}

// Mutex is a handle for one lease, for one goroutine.
type Mutex interface {
	// TryLock acquires the lease if it is free.
	TryLock(ctx context.Context) error
	// Lock waits for the lease until ctx ends.
	Lock(ctx context.Context) error
	Unlock(ctx context.Context) error
}

// Open connects the lock library of that name.
func Open(name string, s Settings) (Session, error) {
	switch name {
	case Floor:
		return floor{dial(s), s.TTL}, nil
	case Ours, OursFenced, OursDelayed:
		return openOurs(name, s)
	case Redsync:
		return openRedsync(s), nil
	case Redislock:
		return redislockSession{dial(s), s.TTL}, nil
	case Rueidislock:
		return openRueidislock(s)
	}
	return nil, fmt.Errorf("no contender is called %q", name)
}

// PoolSize is the pool size of every go-redis client. All other options are defaults.
const PoolSize = 100

func dial(s Settings) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: s.Addr, PoolSize: PoolSize})
}

// clients has one client for each node.
type clients []*redis.Client

func dialNodes(s Settings) (all clients) {
	if len(s.Nodes) == 0 {
		return clients{dial(s)}
	}
	for _, addr := range s.Nodes {
		all = append(all, dial(Settings{Addr: addr}))
	}
	return all
}

func (all clients) Close() (err error) {
	for _, c := range all {
		err = errors.Join(err, c.Close())
	}
	return err
}
