package election

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/redlock"
)

// Config describes one candidate in one election. Manager, Name and two of the Callbacks are required. The zero value of every other field
// selects its default.
type Config struct {
	// Manager provides the lease. Any number of elections can share one.
	Manager *redlock.Manager

	// Namespace and Name identify the election. Candidates with the same values compete with each other, including those that use the
	// resourcelock package. The Redis keys are {namespace/name}:lease and {namespace/name}:epoch. Namespace may be empty.
	Namespace, Name string

	// Identity names this candidate in logs, in the history and for followers. It also selects the successor in a handover: a request for
	// "web-1" matches the identity "web-1", and every identity that begins with "web-1_". Two candidates with the same identity never lead
	// together, but such a request cannot tell them apart. Defaults to hostname_uuid.
	Identity string

	// LeaseDuration is the lease TTL, in whole milliseconds: the time after which a crashed leader is replaced. A lower value speeds up
	// failover, but lets a shorter process pause or Redis outage end a term. Defaults to 15s.
	LeaseDuration time.Duration

	// RenewDeadline is how long after its last successful renewal a leader that cannot reach Redis treats its lease as lost. It must be
	// less than LeaseDuration. The leader gives up earlier if the lease's validity (LeaseDuration minus clock drift) ends first. Defaults
	// to 10s, or to two thirds of a LeaseDuration of 10s or less.
	RenewDeadline time.Duration

	// RetryPeriod is the renewal interval. It is also the retry interval while Redis is unreachable, and the polling interval if release
	// notifications are unavailable. RenewDeadline must be more than 1.2 times as long. Defaults to 2s, or to a fifth of RenewDeadline if
	// that is derived from LeaseDuration or is too short for 2s.
	RetryPeriod time.Duration

	// Callbacks are client-go's. OnStartedLeading and OnStoppedLeading are required. Both are called exactly once per term, in that order,
	// and never without a term. IsLeader is already false in OnStoppedLeading. OnNewLeader receives every identity that differs from the
	// previous one. A panic in a callback is logged and terminates the process, as in client-go. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md#callbacks.
	Callbacks leaderelection.LeaderCallbacks

	// OnLeader is called for every change that this candidate observes, once and in order: for every new term, including its own; for every
	// new advertised value or rank; and with the zero Leader when there is no leader, or when Redis reads have failed for the leader's
	// LeaseDuration. It reports more than Callbacks.OnNewLeader, which exists for code ported from client-go: prefer OnLeader.
	//
	// Both are optional, and neither blocks the election. While they run, up to 64 changes are queued, and then the oldest is dropped. Run
	// waits up to one RetryPeriod for them before it returns.
	OnLeader func(Leader)

	// Advertise is a value that others can read while this candidate leads, such as its address: see Leader.Advertised. It must be valid
	// UTF-8 of at most 4 KiB. Proclaim replaces it during a term.
	Advertise string

	// ReleaseOnCancel releases the lease once Run's context has ended and OnStartedLeading and OnStoppedLeading have returned, so another
	// candidate leads within milliseconds. Otherwise the lease is left to expire, as in client-go. Set it unless work continues after
	// OnStartedLeading has returned. Defaults to off; Lead, Runnable and Restartable turn it on.
	ReleaseOnCancel bool

	// QuorumFencing enables epochs with a Redlock Manager, where a majority of the nodes then agrees on each epoch. That may cost a second
	// round trip when a term begins. Epochs increase as long as the nodes persist acknowledged writes (appendfsync always), or the Manager
	// is Volatile. All candidates should have the same value. Defaults to off, and epochs on Redlock are then 0. With a single Redis, terms
	// always have an epoch.
	QuorumFencing bool

	// FenceFloor returns a number that the next epoch must exceed, such as the highest epoch that the storage has accepted. Redis then
	// cannot reissue an old epoch after data loss. FenceFloor is called before every attempt to acquire the lease, with a context that ends
	// after RenewDeadline. An error fails the attempt. With a Redlock Manager it needs QuorumFencing. It may be nil.
	//
	// Even without it, epochs exceed the highest one that this candidate has observed. If the candidate finds a leader with a lower
	// epoch, it raises the counter and asks that leader to step down. But a process that has just started has observed no epoch.
	FenceFloor func(context.Context) (uint64, error)

	// Priority selects the preferred leader: the highest value wins. A free lease goes to the best candidate, and a leader steps down, with
	// ErrSteppedDown, for a follower that has outranked it for a LeaseDuration. It must fit in 32 bits. Defaults to 0. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md#ranks.
	Priority int

	// CanWork checks whether this candidate can do its work. Until it first passes, and after FailureThreshold consecutive failures, the
	// candidate ranks below all that can work, regardless of Priority. Unlike HealthCheck, it never prevents leading: if it fails
	// everywhere, the leader stays. It is called every RetryPeriod, which is also its timeout. It may be nil.
	CanWork func(context.Context) error

	// HealthCheck decides whether this candidate may lead. It is called every RetryPeriod, which is also its timeout, and never delays a
	// renewal. A candidate does not compete until the check passes. A leader steps down with ErrUnhealthy after FailureThreshold
	// consecutive failures, even if no other candidate is healthy. Use CanWork to keep the leader in that case. It may be nil.
	HealthCheck func(context.Context) error

	// FailureThreshold is how many consecutive HealthCheck or CanWork calls must fail before the check counts as failed. A lower number
	// hands over sooner, but also after a transient failure. Defaults to 3.
	FailureThreshold int

	// StopTimeout is how long the work and OnStoppedLeading may take to return after the work's context has ended. Then Check fails, so
	// that a liveness probe restarts the process, and the log says why. The lease is never released while work is running. By default there
	// is no limit, and work that takes more than a LeaseDuration is logged.
	StopTimeout time.Duration

	// ProofOfDeath ends a crashed leader's term as soon as the kubelet has restarted its container, instead of after the LeaseDuration. Set
	// it only if all work of a term ends with the container. Outside a Pod it has no effect. Defaults to off. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#a-leader-that-crashes.
	ProofOfDeath bool

	// Logger receives leader changes and problems (level 0), and details (level 1), with the keys "lease" and "identity".
	//
	// Without a Logger, a candidate warns through package slog when Redis rejects it, when its attempts have failed for a LeaseDuration,
	// when its work does not stop, when it observes an epoch that went backwards, and when Redis has no persistence and the Manager is not
	// Volatile. A process logs each warning at most once a minute. A healthy election logs nothing. To silence the warnings, pass
	// logr.FromSlogHandler(slog.DiscardHandler): logr.Discard() is the same as no logger.
	Logger logr.Logger

	// Registerer registers this election's metrics while Run is active. A registry accepts any number of elections, but each only once.
	// Defaults to no metrics. See https://github.com/ndyakov/go-redlock/blob/main/docs/operating.md#metrics.
	Registerer prometheus.Registerer
}

// validate checks what the candidate does not.
func (c Config) validate() error {
	switch {
	case c.Callbacks.OnStartedLeading == nil:
		return invalid("Callbacks.OnStartedLeading", "nil", "it is required")
	case c.Callbacks.OnStoppedLeading == nil:
		return invalid("Callbacks.OnStoppedLeading", "nil", "it is required")
	}
	return c.validateDurations()
}

// jitterFactor is client-go's. RenewDeadline must leave time for a second attempt.
const jitterFactor = leaderelection.JitterFactor

func (c Config) validateDurations() error {
	// The validity is shorter than LeaseDuration, and must leave the same time.
	attempts := time.Duration(jitterFactor * float64(c.RetryPeriod))
	switch {
	case c.LeaseDuration < 0:
		return invalid("LeaseDuration", c.LeaseDuration, "it must be greater than zero")
	case c.LeaseDuration > redlock.MaxExpiry:
		return invalid("LeaseDuration", c.LeaseDuration, fmt.Sprintf("it must not exceed %v", redlock.MaxExpiry))
	case c.RenewDeadline < 0:
		return invalid("RenewDeadline", c.RenewDeadline, "it must be greater than zero")
	case c.RetryPeriod < 0:
		return invalid("RetryPeriod", c.RetryPeriod, "it must be greater than zero")
	case c.LeaseDuration <= c.RenewDeadline:
		return invalid("LeaseDuration", c.LeaseDuration,
			fmt.Sprintf("it must be greater than RenewDeadline, %v", c.RenewDeadline))
	case c.RenewDeadline <= max(attempts, c.RetryPeriod): // attempts may have overflowed
		return invalid("RenewDeadline", c.RenewDeadline,
			fmt.Sprintf("it must be greater than RetryPeriod, %v, times %v", c.RetryPeriod, jitterFactor))
	case c.Manager.Validity(c.LeaseDuration) <= attempts:
		return invalid("LeaseDuration", c.LeaseDuration, fmt.Sprintf(
			"its validity, %v without clock drift, must be greater than RetryPeriod, %v, times %v",
			c.Manager.Validity(c.LeaseDuration), c.RetryPeriod, jitterFactor))
	}
	return nil
}

// invalid reports bad input by the name and the value of the field.
func invalid(field string, value any, why string) error {
	return fmt.Errorf("election: Config.%s is %v: %s", field, value, why)
}
