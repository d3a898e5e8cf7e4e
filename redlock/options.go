package redlock

import (
	"context"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
)

// MaxMetadata is the maximum size of a lease's metadata, in bytes.
const MaxMetadata = 64 << 10

// LockOption configures one Lock. TryLock and Lock report an invalid value.
type LockOption func(*lockOptions)

type lockOptions struct {
	expiry        time.Duration
	attempts      int
	maxWait       time.Duration
	renewEvery    time.Duration
	renewDeadline time.Duration
	counterKey    string
	fenceFloor    func(context.Context) (uint64, error)
	metadata      string
	identity      string
	witness       *Witness
	onRenewal     func(time.Duration)

	// These say which options were given, even with a zero value.
	autoRenew, deadline, fenced, agreed, limitsWait bool
}

// WithExpiry sets the TTL of this Lock's leases. The default is Config.Expiry.
func WithExpiry(d time.Duration) LockOption {
	return func(o *lockOptions) { o.expiry = d }
}

// WithAttempts sets the number of TryLock attempts. The default is Config.Attempts. It does not limit Lock and Do: see [WithMaxWait].
func WithAttempts(n int) LockOption {
	return func(o *lockOptions) { o.attempts = n }
}

// WithMaxWait limits how long [Manager.Do] and [Lock.Lock] wait for the lease. Zero means no wait: they try once. Unlike a context
// deadline, it does not limit the work. Without it they wait until their context ends.
//
// When the time is up they make one last attempt, which takes up to Config.OperationTimeout if Redis is unresponsive. If that fails, they
// return its *QuorumError, which matches ErrNotAcquired. [QuorumError.Contended] distinguishes contention from an outage.
//
// On Redlock, an attempt is retried up to five times if contenders have split the nodes, so that one of them gets the lease. That takes
// milliseconds. While a node is unresponsive, each retry can take two OperationTimeouts.
func WithMaxWait(d time.Duration) LockOption {
	return func(o *lockOptions) { o.maxWait, o.limitsWait = d, true }
}

// WithAutoRenew renews the lease in the background, every interval, from its acquisition until Unlock or loss. A third of the TTL is
// typical, so that there is time for more than one renewal before the lease expires.
//
// If too few nodes respond, a renewal is retried until the lease's validity ends, or until WithRenewDeadline. Then the lease is lost.
func WithAutoRenew(interval time.Duration) LockOption {
	return func(o *lockOptions) { o.renewEvery, o.autoRenew = interval, true }
}

// WithRenewDeadline limits how long a renewal by WithAutoRenew or Extend is retried if too few nodes respond: until d after the last
// successful renewal. Then the lease is lost. The deadline must be within the lease's validity.
func WithRenewDeadline(d time.Duration) LockOption {
	return func(o *lockOptions) { o.renewDeadline, o.deadline = d, true }
}

// WithRenewalTimer calls observe with the duration of every renewal, from its first attempt until it is confirmed or the lease is lost. It
// is meant for a histogram: observe must return immediately, and must not call the Lock.
//
// Deprecated: It exists for election metrics. Use Config.Observer, which has no such limits.
func WithRenewalTimer(observe func(time.Duration)) LockOption { return withRenewalTimer(observe) }

func withRenewalTimer(observe func(time.Duration)) LockOption {
	return func(o *lockOptions) { o.onRenewal = observe }
}

// WithFencingToken gives each lease a fencing token greater than all earlier ones, from the counter at counterKey. Never delete the
// counter. On a Redis Cluster both keys need the same hash tag.
//
// It is for one Redis. With a Redlock Manager, whose nodes have no common counter, TryLock and Lock return ErrFencingUnsupported.
// [WithQuorumFencing] works there too, and does the same as this option on one Redis.
func WithFencingToken(counterKey string) LockOption {
	return func(o *lockOptions) { o.counterKey, o.fenced = counterKey, true }
}

// WithQuorumFencing gives each lease a fencing token greater than all earlier ones, from the counter at counterKey. It is for one Redis and
// for Redlock. Never delete the counter. On a Redis Cluster both keys need the same hash tag.
//
// On one Redis, the command that acquires the lease also increments the counter. With Redlock a majority of the nodes agrees on the token,
// which takes a second round trip if a node knows a higher one than this Lock or its WithFenceFloor.
//
// Tokens increase with each lease, regardless of clocks, as long as the nodes persist acknowledged writes: set appendfsync always, and do
// not let a node rejoin without its data. Any two majorities have a node in common, which knows the greater token. A failed acquisition may
// leave a gap.
//
// On one Redis many locks can share a counter. With Redlock each needs its own, or an attempt for a free lock may fail.
func WithQuorumFencing(counterKey string) LockOption {
	return func(o *lockOptions) { o.counterKey, o.agreed = counterKey, true }
}

// WithFenceFloor calls floor before every attempt to acquire the lease, for a number that the fencing token must exceed. Return the highest
// token that the protected resource has accepted: Redis then cannot reissue an old token after losing its counter. If floor returns an
// error, the acquisition fails. floor's context ends after the Lock's TTL at the latest.
func WithFenceFloor(floor func(ctx context.Context) (uint64, error)) LockOption {
	return func(o *lockOptions) { o.fenceFloor = floor }
}

// WithMetadata stores s with the lease, for Manager.Holder to read. The maximum is MaxMetadata bytes.
func WithMetadata(s string) LockOption {
	return func(o *lockOptions) { o.metadata = s }
}

// bare reports whether the value of the key is the token alone.
func (o *lockOptions) bare() bool { return o.counterKey == "" && o.metadata == "" && o.witness == nil }

func (m *Manager) checkOptions(key string, o *lockOptions) error {
	if key == "" {
		return invalid("key", `""`, "a lease needs a name")
	}
	if err := checkTTL("WithExpiry", o.expiry, m.cfg.DriftFactor); err != nil {
		return err
	}
	if o.attempts < 1 {
		return invalid("WithAttempts", o.attempts, "TryLock tries at least once")
	}
	if o.maxWait < 0 {
		return invalid("WithMaxWait", o.maxWait, "it must not be negative: give 0 for no wait, or leave the option out for no limit")
	}
	usable := quorum.Validity(o.expiry, 0, m.cfg.DriftFactor)
	if o.autoRenew && (o.renewEvery < time.Millisecond || o.renewEvery >= usable) {
		return invalid("WithAutoRenew", o.renewEvery, fmt.Sprintf(
			"the interval must be at least 1ms and below the validity of the lease, %v of %v", usable, o.expiry))
	}
	if o.deadline && (o.renewDeadline <= 0 || o.renewDeadline > usable) {
		return invalid("WithRenewDeadline", o.renewDeadline, fmt.Sprintf(
			"the deadline must be positive and within the validity of the lease, %v of %v", usable, o.expiry))
	}
	if o.deadline && o.autoRenew && o.renewDeadline <= o.renewEvery {
		return invalid("WithRenewDeadline", o.renewDeadline, fmt.Sprintf(
			"the deadline must be longer than the renewal interval, %v", o.renewEvery))
	}
	if len(o.metadata) > MaxMetadata {
		return invalid("WithMetadata", fmt.Sprintf("%d bytes", len(o.metadata)), fmt.Sprintf(
			"at most %d bytes are stored with a lease", MaxMetadata))
	}
	if w := o.witness; w != nil && (w.m != m || w.key != key || w.counterKey != o.counterKey) {
		return invalid("WithLockDelay", fmt.Sprintf("the Witness of %q and %q", w.key, w.counterKey),
			"it needs the same Manager, key and counter as the Lock")
	}
	if o.identity != "" && o.witness == nil {
		return invalid("WithIdentity", "given alone", "it needs WithLockDelay")
	}
	return m.checkFencing(key, o)
}

func (m *Manager) checkFencing(key string, o *lockOptions) error {
	option := "WithFencingToken"
	if o.agreed {
		option = "WithQuorumFencing"
	}
	fenced := o.fenced || o.agreed
	switch {
	case o.fenced && m.Mode() == ModeRedlock:
		return failed("acquire", key, ErrFencingUnsupported)
	case o.fenced && o.agreed:
		return invalid(option, fmt.Sprintf("%q", o.counterKey), "WithFencingToken is given as well: a lease has one fencing token")
	case fenced && o.counterKey == "":
		return invalid(option, `""`, "the counter needs a key")
	case fenced && o.counterKey == key:
		return invalid(option, fmt.Sprintf("%q", key), "the counter needs another key, not the lease's")
	case o.fenceFloor != nil && !fenced:
		return invalid("WithFenceFloor", "given alone", "it needs WithFencingToken or WithQuorumFencing")
	}
	return nil
}
