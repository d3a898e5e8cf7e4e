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

// Config describes one candidate of one election. Manager and Name are required.
type Config struct {
	// Manager provides the lease. Any number of locks can share one.
	Manager *redlock.Manager

	// Namespace and Name identify the election. Candidates of the election package with the same values compete as well. The
	// keys in Redis are {namespace/name}:lease and {namespace/name}:epoch. Namespace may be empty.
	Namespace, Name string

	// Identity is the name of this candidate in logs, in the history and for followers. It also picks the successor of a handover: a
	// request for "web-1" matches the identity "web-1", and every identity that begins with "web-1_". Two candidates with the same
	// identity never lead together, but such a request cannot tell them apart. Defaults to hostname_uuid.
	Identity string

	// Advertise is a value that others can read while this candidate leads, such as the address at which it serves. They get it from
	// election.Watch, and Lock.Proclaim replaces it during a term. At most 4 KiB of valid UTF-8. It is stored next to client-go's
	// record, and client-go does not see it. Optional.
	Advertise string

	// LeaseDuration is the exact TTL of the lease. Defaults to the elector's LeaseDuration, which client-go truncates to whole
	// seconds. Set it to the same value for other durations. With a shorter one the lock refuses to acquire the
	// lease, and client-go logs the error.
	LeaseDuration time.Duration

	// RetryPeriod is the time between two health checks, and between two reads of a Kubernetes Lease. Set it to the elector's, which
	// client-go does not tell. Defaults to 2s, or less with a LeaseDuration of 10s or less.
	RetryPeriod time.Duration

	// EventRecorder receives the events that client-go records on a Lease object. With OrLease it also receives the warning
	// WaitingForLeader. Defaults to none.
	EventRecorder rl.EventRecorder

	// Logger receives changes of terms (level 0) and details (level 1), with the keys "lease" and "identity". Without it, only
	// warnings are logged, through package slog, such as that of a Redis without persistence.
	Logger logr.Logger

	// QuorumFencing gives terms an epoch with a Redlock Manager, where a majority of the nodes then agrees on each epoch. That may
	// cost a second round of commands when a term begins. Epochs grow as long as the nodes keep what they have acknowledged
	// (appendfsync always), or the Manager is Volatile. All candidates should have the same value. Defaults to off, and epochs on
	// Redlock are then 0. With a single Redis, terms always have an epoch.
	QuorumFencing bool

	// FenceFloor returns a number that the epoch of the next term must exceed, such as the highest epoch that the storage has
	// accepted: then a Redis that has lost its data cannot issue an old epoch again. It is called before every attempt to acquire the
	// lease, and an error fails the attempt. Epochs always exceed the highest one that this lock has observed. With a Redlock Manager it
	// needs QuorumFencing. Optional.
	FenceFloor func(context.Context) (uint64, error)

	// Priority says which candidate should lead: the higher one. A free lease goes to the best candidate, and a leader steps down for
	// one that has been better for a LeaseDuration. It must fit 32 bits. Defaults to 0. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/elections.md#ranks.
	//
	// A leader steps down only with Lock.Context or mgr.Add(lock). A follower without FastHandover reads the lease only every 1 to 2.2
	// RetryPeriods, so it can miss its turn; it then asks for the lease after a LeaseDuration. With OrLease, ranks work while Redis
	// answers. They do not work with AndLease or inside a MultiLock, because the other lock is taken first: do not set them there.
	Priority int

	// CanWork ranks this candidate below all that can work, whatever their Priority, until it passes and after FailureThreshold failures
	// in a row. Unlike HealthCheck it keeps nobody from leading: if it fails for all, the leader stays. It is called every RetryPeriod
	// while a context of Lock.Context lasts, or after mgr.Add(lock), and has that long. The limits of Priority apply. Optional.
	CanWork func(context.Context) error

	// HealthCheck decides whether this candidate may lead. It is called every RetryPeriod while a context of Lock.Context lasts, or
	// after mgr.Add(lock), and has that long. A candidate stays out until it passes. A leader steps down with election.ErrUnhealthy
	// after FailureThreshold failures in a row, even if no other candidate is healthy. Use CanWork if the leader should stay then.
	// Optional.
	HealthCheck func(context.Context) error

	// FailureThreshold is how many calls of HealthCheck or of CanWork must fail in a row before the check counts as failed. A lower
	// number hands over sooner, but also after a short hiccup. Defaults to 3.
	FailureThreshold int

	// StopTimeout is how long a manager that stops may take until its elector has stopped leading. Then Lock.Check fails, so that a
	// liveness probe ends the process. By default there is no limit, and more than a LeaseDuration is logged.
	StopTimeout time.Duration

	// ProofOfDeath ends the term of a leader that has crashed as soon as the kubelet has started its container again, instead of after
	// the LeaseDuration. Set it only if all work of a term ends with the container. Outside a Pod it has no effect. Defaults to off. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#a-leader-that-crashes.
	ProofOfDeath bool

	// OrLease elects with this Kubernetes Lease, and uses Redis to make it better. The leader lives through an outage of the API server,
	// and a follower takes over within milliseconds of a release. Without Redis the election is that of a plain Lease. It may share an
	// election with client-go's LeaseLock and with AndLease, but not with Redis alone. Optional. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#how-it-works.
	OrLease *Lease

	// MaxAPIOutage is for how long a leader with OrLease goes on without the API server. It is also how long the next leader waits if
	// the last one has vanished, and no follower reaches the Redis process that it had. At least the LeaseDuration.
	// Defaults to 8 LeaseDurations.
	MaxAPIOutage time.Duration

	// AndLease makes a leader need this Kubernetes Lease as well as the lease in Redis, all the time. It may share an election with
	// every other kind of candidate, and so is the step of a migration to Redis alone, or back. Optional.
	AndLease *Lease

	// FastHandover makes Get wait for a change of leader when a follower asks again about a leader that it knows. An unmodified
	// LeaderElector then takes over within milliseconds instead of at its next RetryPeriod. After a change of leader the elector
	// reads the lease again one RetryPeriod later, and waits from then on; the election package has no such gap. Get waits only if
	// its context has the same Done channel as that of the last call, which an elector ensures. Do not set it for a lock inside a
	// MultiLock. Defaults to off: followers then poll, and a handover takes up to 2.2 RetryPeriods.
	FastHandover bool
}

// Lease names the Kubernetes Lease that a candidate holds beside its lease in Redis. It is in Config.Namespace, and the client needs
// the rights get, create and update on it.
type Lease struct {
	// Client is that of a cluster, such as clientset.CoordinationV1().
	Client coordinationv1client.LeasesGetter

	// Name is the name of the Lease. Defaults to Config.Name.
	Name string

	// Labels are added to the Lease. Optional.
	Labels map[string]string
}

// New returns a lock. It does no I/O. An error names the field of cfg and its value.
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
