package resourcelock

import (
	"context"
	"time"

	"github.com/go-logr/logr"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/redlock"
)

// Config configures one candidate in an election. Manager and Name are required.
type Config struct {
	// Manager provides the lease. Any number of locks can share one.
	Manager *redlock.Manager

	// Namespace and Name identify the election, which candidates from package election can also join. The Redis keys are
	// {namespace/name}:lease and {namespace/name}:epoch. Namespace may be empty.
	Namespace, Name string

	// Identity names this candidate in logs, in the term history and to followers. It also selects the successor in a handover: a request
	// for "web-1" matches the identity "web-1", and every identity that starts with "web-1_". Two candidates with the same identity never
	// lead together, but such a request cannot tell them apart. Defaults to hostname_uuid.
	Identity string

	// Advertise is a value that others can read with election.Watch while this candidate leads, such as its network address. Lock.Proclaim
	// replaces it during a term. It must be valid UTF-8 of at most 4 KiB. It is stored next to client-go's record, and is invisible to
	// client-go. Optional.
	Advertise string

	// LeaseDuration is the exact TTL of the lease. Defaults to the elector's LeaseDuration, which client-go truncates to whole seconds. If
	// that duration has a fraction, set the same value here. With a shorter value than the elector's, the lock refuses to acquire the
	// lease, and client-go logs the error.
	LeaseDuration time.Duration

	// RetryPeriod is the interval between health checks, and between reads of a Kubernetes Lease. Set it to the elector's RetryPeriod,
	// which client-go does not pass to the lock. Defaults to 2s, or less with a LeaseDuration of 10s or less.
	RetryPeriod time.Duration

	// EventRecorder receives the events that client-go records on a Lease object. With OrLease it also receives the warning
	// WaitingForLeader. Defaults to none.
	EventRecorder rl.EventRecorder

	// Logger receives leadership changes (level 0) and details (level 1), with the keys "lease" and "identity". Without it, only warnings,
	// such as missing Redis persistence, are logged through package slog.
	Logger logr.Logger

	// QuorumFencing enables epochs with a Redlock Manager. A majority of the nodes agrees on each epoch, which may cost a second round trip
	// when a term starts. Epochs increase as long as the nodes persist acknowledged writes (appendfsync always), or the Manager is
	// Volatile. Use the same value for all candidates. Defaults to off, and epochs on Redlock are then 0. With a single Redis, terms always
	// have an epoch.
	QuorumFencing bool

	// FenceFloor returns a number that the next epoch must exceed, such as the highest epoch that the storage has accepted. Redis then
	// cannot repeat an epoch after data loss. It is called before every attempt to acquire the lease, and an error fails the attempt.
	// Epochs always exceed the highest one that this lock has observed. With a Redlock Manager it needs QuorumFencing. Optional.
	FenceFloor func(context.Context) (uint64, error)

	// Priority ranks the candidates, highest first. A free lease goes to the best-ranked candidate, and a leader steps down for a candidate
	// that has outranked it for a LeaseDuration. It must fit in 32 bits. Defaults to 0. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md#ranks.
	//
	// A leader steps down only with Lock.Context or mgr.Add(lock). A follower without FastHandover reads the lease only every 1 to 2.2
	// RetryPeriods, so it can miss its turn; it then requests the lease after a LeaseDuration. With OrLease, ranks work while Redis is
	// available. Do not use ranks with AndLease or inside a MultiLock: they do not work there, because the other lock is acquired first.
	Priority int

	// CanWork reports whether this candidate can do its work. Until it first passes, and after FailureThreshold consecutive failures, the
	// candidate ranks below all that can work, regardless of Priority. Unlike HealthCheck, it never prevents leading: if it fails for all
	// candidates, the leader stays. It is called on the same schedule and with the same timeout as HealthCheck. The limits of Priority
	// apply. Optional.
	CanWork func(context.Context) error

	// HealthCheck decides whether this candidate may lead. It is called every RetryPeriod, which is also its timeout, while a context from
	// Lock.Context is active or after mgr.Add(lock). A candidate stays out of the election until the check passes. A leader steps down with
	// election.ErrUnhealthy after FailureThreshold consecutive failures, even if no other candidate is healthy. Use CanWork to keep the
	// leader in that case. Optional.
	HealthCheck func(context.Context) error

	// FailureThreshold is the number of consecutive failures after which HealthCheck or CanWork is considered failed. A lower value hands
	// over sooner, but also on brief glitches. Defaults to 3.
	FailureThreshold int

	// StopTimeout is how long a manager may take to stop leading once it starts shutting down. After that, Lock.Check fails, so that a
	// liveness probe restarts the process. By default there is no limit, and a shutdown longer than a LeaseDuration is logged.
	StopTimeout time.Duration

	// ProofOfDeath ends a crashed leader's term as soon as the kubelet restarts its container, instead of after the LeaseDuration. Set it
	// only if the leader's work cannot outlive the container. Outside a Pod it has no effect. Defaults to off. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#a-leader-that-crashes.
	ProofOfDeath bool

	// OrLease elects the leader with this Kubernetes Lease, backed up by Redis. The leader survives an API server outage, and a follower
	// takes over within milliseconds of a release. While Redis is unavailable, the election works as with a plain Lease. The lock can share
	// an election with client-go's LeaseLock and with AndLease, but not with Redis alone. Optional. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#how-it-works.
	OrLease *Lease

	// MaxAPIOutage is how long a leader with OrLease keeps leading without the API server. The next leader also waits this long if the
	// previous leader disappears and no follower can reach the Redis process that it used. The minimum is the LeaseDuration. Defaults to 8
	// LeaseDurations.
	MaxAPIOutage time.Duration

	// AndLease requires the leader to hold both this Kubernetes Lease and the Redis lease at all times. The lock can then share an election
	// with any other kind of candidate, so this is the intermediate step when you migrate to Redis alone, or back. Optional.
	AndLease *Lease

	// FastHandover makes a follower's Get wait for a leader change if the follower has already seen the current leader. An unmodified
	// LeaderElector then takes over within milliseconds instead of at its next RetryPeriod. After a leader change, the elector sleeps for
	// 1 to 2.2 RetryPeriods before it waits in Get again; package election has no such gap. Get waits only if its context has the same Done
	// channel as in the previous call, which an elector ensures. Do not set it for a lock inside a MultiLock. Defaults to off: followers
	// then poll, and a handover takes up to 2.2 RetryPeriods.
	FastHandover bool
}

// Lease names the Kubernetes Lease that a candidate holds alongside its Redis lease. It is in Config.Namespace, and the client needs
// permission to get, create and update it.
type Lease struct {
	// Client is the cluster's Lease client, such as clientset.CoordinationV1().
	Client coordinationv1client.LeasesGetter

	// Name is the name of the Lease. Defaults to Config.Name.
	Name string

	// Labels are added to the Lease. Optional.
	Labels map[string]string
}

// New returns a lock. It does no I/O. An error names the invalid field and its value.
func New(cfg Config) (*Lock, error) {
	l, err := kubelock.New(kubelock.Config{
		Config: candidate.Config{
			Manager: cfg.Manager, Namespace: cfg.Namespace, Name: cfg.Name, Identity: cfg.Identity, Advertise: cfg.Advertise,
			QuorumFencing: cfg.QuorumFencing, FenceFloor: cfg.FenceFloor, Priority: cfg.Priority, CanWork: cfg.CanWork,
			HealthCheck: cfg.HealthCheck, FailureThreshold: cfg.FailureThreshold, RetryPeriod: cfg.RetryPeriod,
			StopTimeout: cfg.StopTimeout, ProofOfDeath: cfg.ProofOfDeath, Logger: cfg.Logger,
		},
		LeaseDuration: cfg.LeaseDuration, MaxAPIOutage: cfg.MaxAPIOutage, EventRecorder: cfg.EventRecorder, FastHandover: cfg.FastHandover,
		OrLease: (*kubelock.Lease)(cfg.OrLease), AndLease: (*kubelock.Lease)(cfg.AndLease),
	})
	return (*Lock)(l), err
}
