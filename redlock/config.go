package redlock

import (
	"fmt"
	"math"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
)

// Config configures a Manager. The zero value of every field selects its default.
type Config struct {
	// Expiry is the TTL of a lease in Redis, from its acquisition and from each automatic renewal. The minimum is 1ms,
	// and Redis counts in whole milliseconds. Default: 30s.
	Expiry time.Duration

	// Attempts is the number of TryLock attempts. Default: 3.
	Attempts int

	// RetryDelay is the time between attempts, plus up to 50% jitter. Default: 200ms.
	RetryDelay time.Duration

	// DriftFactor is the fraction of the TTL reserved for clock drift. Another 2ms are reserved for Redis's expiry precision. Default:
	// 0.01.
	DriftFactor float64

	// OperationTimeout is how long the nodes have to respond to a command sent to all of them, regardless of client timeouts. Default: a
	// fifth of Expiry, 500ms at most.
	//
	// A Redis that responds later counts as slow, not down. A retried renewal counts whenever it is confirmed within the validity. After a
	// slow response, commands get five times as long as that response took, up to 20 OperationTimeouts. Extend never gets this extra time.
	// TryLock, Lock and Unlock get it only with WithLockDelay.
	//
	// When an election or a job releases its lease, the timeout is at least 2.5s, or a third of the lease if that is shorter.
	OperationTimeout time.Duration

	// RestartGuard makes an acquisition ignore a grant from a node that has been up for less than the lease TTL. Such a node may have
	// restarted without its data, and may have forgotten that it granted the lease to another client. When the TTL has passed, every lease
	// that it may have forgotten has expired. Until then Lock waits, and TryLock fails unless other nodes form a majority. For the same
	// time, renewals ignore a node that restarted during the lease.
	//
	// It costs another round trip to the nodes that grant the lease, and scripts must be allowed to call INFO there. It
	// detects a restart, but not a FLUSHALL or a failover to a replica. All contenders must use the same TTL, and Extend
	// renews for that TTL at most. It does not restore counters: see WithQuorumFencing.
	//
	// Default: off. Nodes that persist acknowledged writes (appendfsync always) do not need it.
	RestartGuard bool

	// Volatile declares that this Redis may lose all its data while no running process remembers the leases. That applies if it has no
	// persistence, only snapshots or replicas, or an allkeys-* eviction policy.
	//
	// If Redis has no record of a lease, it is then assumed to have lost it, so the first term of each election, and the first lease
	// WithLockDelay, waits for one TTL. Every fencing token also exceeds this machine's Unix time in microseconds, so tokens increase
	// without stored state. The clocks of all contenders must differ by less than half a TTL. Tokens need 64 bits, stay below 2^53, and
	// stay large if Volatile is turned off again. Default: off.
	Volatile bool

	// AddressTTL is for an address that moves to another server in a failover, such as a managed Redis endpoint. It is how long after a
	// promotion a new connection may still reach the old server: the DNS record's TTL, plus the time that the provider needs to update the
	// record.
	//
	// A lease WithLockDelay then never has a holder on each server, and a replicated lease survives the failover. The drawback is that an
	// unreleased lease stays blocked for AddressTTL and another 5s after its TTL. All contenders need the same value.
	//
	// It implies Volatile. It needs a *redis.Client for a single address with a ConnMaxLifetime of at most 5s, which package connect sets.
	// Default: 0, off.
	AddressTTL time.Duration

	// ReplicaAcks is how many replicas must confirm an acquisition or a renewal, within half the OperationTimeout. With too few the result
	// is inconclusive. If they and the primary are a majority of a fixed set of servers, a partitioned primary cannot renew leases: set 1
	// for Sentinel or a Cluster with two replicas. With a single replica, no lease can be held while that replica is down.
	//
	// It needs WAIT, and a standalone, Sentinel or Cluster client. Default: 0.
	ReplicaAcks int

	// NoHistory stops elections from storing their recent terms in Redis: see Manager.History. Default: they store them.
	NoHistory bool

	// Observer receives an event when leases are acquired, refused, renewed, lost and released, with how long that took. Default: none.
	Observer Observer

	// Logger receives losses at level 0, and details at level 1 and above. Tokens are never logged.
	//
	// Default: no logs, except for two warnings from a waiting Lock or Do: that Redis is unavailable or rejects the password, and that the
	// call may be inside a Do for the same key. They go to slog's default logger, each once a minute at most.
	Logger logr.Logger
}

// MaxExpiry is the maximum lease TTL.
const MaxExpiry = 100 * 365 * 24 * time.Hour

// maxOperationTimeout is so small that sums and multiples of a timeout do not overflow.
const maxOperationTimeout = MaxExpiry / 10

func (c Config) withDefaults() Config {
	if c.Expiry == 0 {
		c.Expiry = 30 * time.Second
	}
	if c.Attempts == 0 {
		c.Attempts = 3
	}
	if c.RetryDelay == 0 {
		c.RetryDelay = 200 * time.Millisecond
	}
	if c.DriftFactor == 0 {
		c.DriftFactor = 0.01
	}
	if c.OperationTimeout == 0 {
		c.OperationTimeout = min(c.Expiry/5, 500*time.Millisecond)
	}
	c.Volatile = c.Volatile || c.AddressTTL > 0 // After a failover the new server may lack every epoch of the old one.
	return c
}

func (c Config) validate() error {
	if c.Attempts < 0 {
		return invalid("Config.Attempts", c.Attempts, "it must not be negative")
	}
	if c.ReplicaAcks < 0 {
		return invalid("Config.ReplicaAcks", c.ReplicaAcks, "it must not be negative")
	}
	if c.AddressTTL < 0 || c.AddressTTL > MaxExpiry {
		return invalid("Config.AddressTTL", c.AddressTTL, fmt.Sprintf("it must be from 0 to %v", MaxExpiry))
	}
	if c.RetryDelay < 0 {
		return invalid("Config.RetryDelay", c.RetryDelay, "it must not be negative")
	}
	if c.DriftFactor < 0 || c.DriftFactor >= 1 || math.IsNaN(c.DriftFactor) {
		return invalid("Config.DriftFactor", c.DriftFactor, "it must be a fraction of the TTL, from 0 to below 1")
	}
	if err := checkTTL("Config.Expiry", c.Expiry, c.DriftFactor); err != nil {
		return err
	}
	if c.OperationTimeout < 0 {
		return invalid("Config.OperationTimeout", c.OperationTimeout, "it must not be negative")
	}
	if c.OperationTimeout > maxOperationTimeout {
		return invalid("Config.OperationTimeout", c.OperationTimeout, fmt.Sprintf("it must not be longer than %v", maxOperationTimeout))
	}
	return nil
}

// checkTTL returns an error for a TTL that Redis cannot keep, or that leaves no validity.
func checkTTL(field string, ttl time.Duration, driftFactor float64) error {
	if ttl < time.Millisecond {
		return invalid(field, ttl, "a lease lasts at least 1ms")
	}
	if ttl > MaxExpiry {
		return invalid(field, ttl, fmt.Sprintf("a lease lasts at most %v", MaxExpiry))
	}
	if d := quorum.Drift(ttl, driftFactor); d >= ttl {
		return invalid(field, ttl, fmt.Sprintf("clock drift of %v (DriftFactor %v, plus 2ms) leaves nothing of it", d, driftFactor))
	}
	return nil
}
