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

// Config describes one candidate of one election. Manager, Name and two of the Callbacks are required. The zero value of
// every other field selects its default.
type Config struct {
	// Manager provides the lease. Any number of elections can share one.
	Manager *redlock.Manager

	// Namespace and Name identify the election. Candidates with the same values compete with each other, including those
	// of the resourcelock package. The keys in Redis are {namespace/name}:lease and {namespace/name}:epoch. Namespace may be
	// empty.
	Namespace, Name string

	// Identity is the name of this candidate in logs, in the history and for followers. It also picks the successor of a handover: a
	// request for "web-1" matches the identity "web-1", and every identity that begins with "web-1_". Two candidates with the same
	// identity never lead together, but such a request cannot tell them apart. Defaults to hostname_uuid.
	Identity string

	// LeaseDuration is the TTL of the lease: the time after which a leader that crashed is replaced. With a shorter one the takeover is
	// quicker, but a shorter pause or outage of Redis ends a term. It counts in whole milliseconds. Defaults to 15s.
	LeaseDuration time.Duration

	// RenewDeadline is the time after the last successful renewal at which a leader that cannot reach Redis gives up its
	// lease as lost. It must be less than LeaseDuration. The leader gives up earlier if the validity of the lease
	// (LeaseDuration less clock drift) ends before. Defaults to 10s, or to two thirds of a LeaseDuration of 10s or less.
	RenewDeadline time.Duration

	// RetryPeriod is the time between two renewals. It is also the time between two
	// attempts while Redis cannot be reached, and between two reads of the lease where releases cannot be received.
	// RenewDeadline must be more than 1.2 times as long. Defaults to 2s, or to a fifth of a RenewDeadline that is
	// derived or too short for that.
	RetryPeriod time.Duration

	// Callbacks are client-go's. OnStartedLeading and OnStoppedLeading are required. The package comment says when each is
	// called.
	Callbacks leaderelection.LeaderCallbacks

	// OnLeader is called for every change that this candidate observes, once and in order: for every new term, including
	// its own; for every new advertised value or rank; and with the zero Leader when nobody leads, or when reads of Redis have
	// failed for the leader's LeaseDuration. It reports more than Callbacks.OnNewLeader, which is there for code that comes from
	// client-go: prefer OnLeader. Both are optional, and nothing waits for them.
	OnLeader func(Leader)

	// Advertise is a value that others can read while this candidate leads, such as the address at which it serves: see
	// Leader.Advertised. It must be valid UTF-8 of at most 4 KiB. Proclaim replaces it during a term.
	Advertise string

	// ReleaseOnCancel releases the lease after the end of Run's context, when OnStartedLeading and OnStoppedLeading have
	// returned: another candidate leads within milliseconds. Otherwise the lease is left to expire, as in client-go. Set it
	// unless work continues after OnStartedLeading has returned. Defaults to off; Lead, Runnable and Restartable turn it on.
	ReleaseOnCancel bool

	// QuorumFencing gives terms an epoch with a Redlock Manager, where a majority of the nodes then agrees on each epoch. That may
	// cost a second round of commands when a term begins. Epochs grow as long as the nodes keep what they have acknowledged
	// (appendfsync always), or the Manager is Volatile. All candidates should have the same value. Defaults to off, and epochs on
	// Redlock are then 0. With a single Redis, terms always have an epoch.
	QuorumFencing bool

	// FenceFloor returns a number that the epoch of the next term must exceed, such as the highest epoch that the storage
	// has accepted: then a Redis that has lost its data cannot issue an old epoch again. It is called before every attempt
	// to acquire the lease, with a context that ends after RenewDeadline. An error fails the attempt. With a Redlock Manager it needs
	// QuorumFencing. It may be nil.
	//
	// Even without it, epochs exceed the highest one that this candidate has observed. If the candidate finds a leader with a lower
	// epoch, it raises the counter and asks that leader to step down. But a process that has just started has observed no epoch.
	FenceFloor func(context.Context) (uint64, error)

	// Priority says which candidate should lead: the higher one. A free lease goes to the best candidate, and a leader steps down, with
	// ErrSteppedDown, for one that has been better for a LeaseDuration. It must fit 32 bits. Defaults to 0. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md#ranks.
	Priority int

	// CanWork ranks this candidate below all that can work, whatever their Priority, until it passes and after FailureThreshold
	// failures in a row. Unlike HealthCheck it keeps nobody from leading: if it fails for all, the leader stays. It is called every
	// RetryPeriod, and has that long. It may be nil.
	CanWork func(context.Context) error

	// HealthCheck decides whether this candidate may lead. It is called every RetryPeriod, and has that long; one that hangs delays no
	// renewal. A candidate stays out until it passes. A leader steps down with ErrUnhealthy after FailureThreshold failures in a row,
	// even if no other candidate is healthy. Use CanWork if the leader should stay then. It may be nil.
	HealthCheck func(context.Context) error

	// FailureThreshold is how many calls of HealthCheck or of CanWork must fail in a row before the check counts as failed. A lower
	// number hands over sooner, but also after a short hiccup. Defaults to 3.
	FailureThreshold int

	// StopTimeout is how long the work and OnStoppedLeading may take to return after the context of the work has ended. Then Check fails,
	// so that a liveness probe ends the process, and the log says why. The lease is never released under running work. By default there
	// is no limit, and work that takes more than a LeaseDuration is logged.
	StopTimeout time.Duration

	// ProofOfDeath ends the term of a leader that has crashed as soon as the kubelet has started its container again, instead of after
	// the LeaseDuration. Set it only if all work of a term ends with the container. Outside a Pod it has no effect. Defaults to off. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#a-leader-that-crashes.
	ProofOfDeath bool

	// Logger receives changes of leader and problems (level 0), and details (level 1), with the keys "lease" and
	// "identity".
	//
	// Without a Logger, a candidate warns through package slog when Redis refuses it, when its attempts have failed for a LeaseDuration,
	// when its work does not stop, when it observes an epoch that went back, and when Redis has no persistence and the Manager is not
	// Volatile. A process logs each warning at most once a minute. A healthy election logs nothing. To silence the warnings, give
	// logr.FromSlogHandler(slog.DiscardHandler): logr.Discard() is the same as no logger.
	Logger logr.Logger

	// Registerer registers the metrics of this election while Run runs. The package comment lists them. A registry accepts
	// any number of elections, but each only once. Defaults to no metrics.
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
