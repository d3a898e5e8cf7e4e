package redlockctrl

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strconv"
	"time"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/leaderflags"
	"github.com/ndyakov/go-redlock/internal/textfile"
)

// Config configures a manager's leader election. Most operators set only OrLease, and pass the Redis address as a flag. The zero value uses
// Redis alone.
//
// A flag overrides its environment variable, and a variable overrides the field. Without a Redis address, NewManager behaves like
// ctrl.NewManager, and only Label, FlagName and the duration flags apply.
type Config struct {
	// Redis holds the connection settings: address, user, password and TLS files. Most programs leave them to the Deployment. The address
	// flag is --leader-elect-redis, and its variable is REDLOCK_REDIS. The other flags add -user, -password-file, -ca and so on to that
	// name: see https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md#settings.
	//
	// Default: no address. With OrLease, an empty address is the same as none. Without OrLease it is an error, because this replica would
	// run a separate election.
	Redis connect.Config

	// Durable declares that Redis persists every acknowledged write, as a single server with "appendfsync always" does. Epochs then come
	// from a counter, and do not depend on clocks. Do not set it if Redis can lose data: with Redis alone, data loss could then result in
	// two leaders or a repeated epoch.
	//
	// By default, the manager assumes that Redis can lose all its data, and sets Redis.Manager.Volatile. Epochs are then microseconds since
	// 1970, so store them in 64 bits. With Redis alone, clock skew between replicas must be less than half a LeaseDuration, and the very
	// first term waits for one LeaseDuration, because an empty Redis may have lost a running leader's lease.
	//
	// The equivalent flag is --leader-elect-redis-volatile=false.
	Durable bool

	// OrLease keeps the Kubernetes Lease, which still decides who leads. Redis lets the leader survive an API server outage, and notifies
	// followers of a release within milliseconds. If Redis is unavailable or not configured, the election works as with a plain Lease. So a
	// rolling update can add or remove the address, and Redis needs neither persistence nor failover settings. The trade-off is a longer
	// worst-case failover time: see MaxAPIOutage.
	//
	// The manager needs permission to get, create and update leases, and all replicas must be in one cluster. The API server receives the
	// same Lease requests as before, except that with a RetryPeriod above 5s, an idle replica with informers reads the Lease every 5s. Each
	// follower also reads Redis once per RetryPeriod. While Redis is unavailable, priorities, the term history and "redlock step-down" do
	// not work. With Redlock, any majority of the servers is enough for the leader.
	//
	// The leader relies on Redis only if it can identify the server. The server must report its run ID, and the Redis user needs access to
	// INFO and to the keys that end in :term and :timer. Otherwise the leader logs what is missing. Handovers are then still fast, but an
	// API server outage ends the term.
	//
	// Default: false, which uses Redis alone. A replica with Redis alone and a replica with OrLease can lead at the same time. The flag is
	// --leader-elect-redis-or-lease. It requires an address, unless the field is set too. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#how-it-works.
	OrLease bool

	// MaxAPIOutage is how long a leader with OrLease keeps leading without the API server. It is also the worst-case failover time: the
	// next leader waits this long if the previous leader disappears and no follower can reach the Redis process that it used.
	//
	// Replicas may have different values, because the leader writes its own on the Lease. The minimum is one LeaseDuration. Default: 8
	// LeaseDurations, which is two minutes with the default durations. The flag is --leader-elect-redis-max-api-outage, and the variable is
	// REDLOCK_MAX_API_OUTAGE. See https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#worst-case-failover-time.
	MaxAPIOutage time.Duration

	// NoWaitForAPIServer makes requests fail immediately during an API server outage. Informers and work queues then back off, and the
	// leader may see no changes for a minute after the outage.
	//
	// By default, a request that fails during an outage waits until the server is back. This applies to the manager's clients, and to
	// clients created from its GetConfig. Package apiwait describes which requests wait, and for how long.
	//
	// With AndLease, no request waits. Calling apiwait.Enable overrides both fields. NoWaitForAPIServer has no flag.
	NoWaitForAPIServer bool

	// AndLease requires the leader to hold both the Kubernetes Lease and the Redis lease. Such a leader excludes replicas that use only one
	// of them, so this is the intermediate step when you migrate from a Lease to Redis alone, or back. Use it only temporarily, because an
	// outage of either Redis or the API server ends the term.
	//
	// It requires an address, and cannot be combined with OrLease. Default: false. The flag is --leader-elect-redis-and-lease. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/migrating.md#from-a-lease-to-redis-alone.
	AndLease bool

	// Name is the election name in Redis, where its keys start with {namespace/name}. The Kubernetes Lease is always named after
	// LeaderElectionID.
	//
	// If several clusters share a Redis, give each its own name or database. Otherwise only one cluster's leader can use Redis with
	// OrLease, and only one cluster has a leader at all without OrLease. With Redis alone, do not change the name in a rolling update,
	// because replicas with different names can lead at the same time.
	//
	// Default: LeaderElectionID. The flag is --leader-elect-redis-name.
	Name string

	// Identity names this replica on the Lease, in logs and events, and in the term history. Keep it unique, because "redlock step-down
	// --to" selects the successor by identity. Default: the host name, an underscore and a random UUID.
	Identity string

	// Advertise is a value that others can read with [election.Watch] while this replica leads, such as its network address. It must be
	// valid UTF-8 of at most 4 KiB. Default: none.
	Advertise string

	// FenceFloor returns a number that the next epoch must exceed, such as the highest epoch that your storage has accepted. Epochs then
	// increase even if Redis and the Lease have lost the last epoch, and the clock is wrong or not used.
	//
	// It is called before every attempt to start a term, and an error fails the attempt. So no replica can become the leader while the
	// floor's source is unavailable. Read the floor from the storage that you fence. If you read it from Redis, a Redis outage blocks
	// elections even with OrLease. For Kubernetes objects, use [fenced.Fence.Floor]. Default: none.
	FenceFloor func(context.Context) (uint64, error)

	// HealthCheck decides whether this replica may lead. It is called every RetryPeriod, which is also its timeout. A replica stays out of
	// the election until the check passes. After FailureThreshold consecutive failures, a leader stops its manager, and Start returns
	// [election.ErrUnhealthy].
	//
	// The leader stops even if no other replica is healthy. So if all replicas check the same database, there is no leader while that
	// database is down. Use CanWork to keep the leader until a better replica is available. Default: none.
	HealthCheck func(context.Context) error

	// FailureThreshold is the number of consecutive failures after which HealthCheck, CanWork or the API server check is considered failed.
	// A higher value tolerates longer glitches, but replaces a broken leader later. Default: 3, which is 6s with the default RetryPeriod.
	FailureThreshold int

	// StopTimeout is how long a leader may take to stop once its manager starts shutting down. After that, the liveness check
	// "redis-election" fails, so that Kubernetes kills a process whose work ignores its context. Keep it above the duration of your longest
	// task, and below GracefulShutdownTimeout, after which controller-runtime releases the lease even if work is still running.
	//
	// Default: no limit and no liveness check. A shutdown that takes longer than a LeaseDuration is logged.
	StopTimeout time.Duration

	// Priority ranks the replicas that can work: the one with the highest value leads. Use it, for example, to prefer replicas in your
	// database's zone. A leader steps down for a replica that has had a higher priority for one LeaseDuration. The leader's process then
	// exits, because Start returns [election.ErrSteppedDown].
	//
	// It must fit in 32 bits. With AndLease it is ignored, which is logged. Default: 0. The flag is --leader-elect-redis-priority, and the
	// variable is REDLOCK_PRIORITY.
	Priority int

	// CanWork is a custom check that runs in addition to the built-in API server check. It is called every RetryPeriod, which is also its
	// timeout. After FailureThreshold consecutive failures, this replica ranks below every replica that passes both checks, regardless of
	// Priority. So a leader that cannot work hands over to such a replica, and keeps leading if there is none.
	//
	// With AndLease, neither check runs. Default: only the built-in check.
	CanWork func(context.Context) error

	// NoProofOfDeath makes the next leader wait for the LeaseDuration after a crash. Set it if the leader's work can outlive its container.
	// The flag is --leader-elect-redis-proof-of-death=false.
	//
	// By default, a crashed leader's term ends as soon as the kubelet restarts its container. The kubelet does so only after the previous
	// container has terminated, which proves that the old process is dead. The term history then shows "crashed". In-flight requests from
	// the dead process may still arrive in the next term, and only fencing rejects them.
	//
	// The replica itself may have caused the crash, so the new process lets others go first for 20 LeaseDurations, five minutes by default.
	// It waits up to 200ms before it takes a free lease, and its Priority is ignored. This period doubles each time the replica crashes
	// again while it leads, up to about five hours. A term that lasts an hour resets it.
	//
	// There is no proof in these cases, and the next leader waits until the lease has expired:
	//   - The leader is frozen or partitioned, its node is lost, or its Pod is deleted or evicted. A new Pod proves nothing, even with the
	//     same name, because the old one may still run after a forced deletion.
	//   - The process cannot see its termination log mount, for example outside a Pod or with gVisor. A static Pod has no proof either,
	//     because its UID is not unique.
	//   - The leader had the proof disabled, or ran a library version without it.
	//   - The kubelet restarts the container too late. It backs off for 10s after a second crash within ten minutes, and twice as long each
	//     time. With Redis alone, a process that starts after the lease has expired does not learn of the crash, and so does not let others
	//     go first.
	//
	// With Redis alone, the proof does not shorten the pause after Redis loses its data. Two clusters restored from the same etcd backup
	// must not share an election: their Pods have the same UIDs, so one cluster could consider the other's leader dead.
	NoProofOfDeath bool

	// Label is the key of a label that only the leader's Pod has, so that a Service can select the leader while all Pods are ready. The
	// label's value is LeaderElectionID. Keep the key out of the Deployment's template and selector. The manager needs permission to list
	// and patch all pods in its namespace.
	//
	// The label routes traffic, but is not a lock: a former leader that was frozen, or cannot reach the API server, can receive requests
	// for a while.
	//   - A leader removes its label before it releases the lease. It waits at most 1s for that, or 125ms if it has lost the lease.
	//   - A new leader first removes the label from other Pods, and checks every 10s that no other Pod has it. At startup, every container
	//     removes the label from its own Pod.
	//   - A replica never removes or overwrites a different value for the key. If the leader's Pod has one, the leader logs the conflict
	//     and leads without the label. Two releases with the same LeaderElectionID and namespace need different keys.
	//   - A leader that cannot set the label keeps leading, and retries at least every 5s. Missing permissions are logged once.
	//   - Without a Redis address, the Lease holder has the label. If LeaderElection is also off, all replicas work, and all have the
	//     label.
	//
	// The Pod name defaults to the host name, and the namespace to the ServiceAccount's. The variables POD_NAME and POD_NAMESPACE override
	// them. Set POD_NAME from metadata.name if the Pod sets hostNetwork or hostname. Outside a Pod, the manager logs one line and sets no
	// label.
	//
	// Default: no label. The flag is --leader-elect-redis-label, and the variable is REDLOCK_LABEL.
	Label string

	// FlagName is the name of the address flag, and the prefix of all other flags. With "redis", they are --redis, --redis-password-file
	// and so on. The variables keep their names. Default: leader-elect-redis.
	FlagName string

	hasDefaults, hasPriorityFlag bool
	isOrLeaseByDefault           bool // The program has set OrLease. If only the flag has, a missing address is an error.

	labelSource string // Errors name this flag or variable, which has set Label.
	durations   durations
}

// BindFlags adds --leader-elect-redis, --leader-elect-redis-password-file and the other flags listed in [Config]. Set the fields before you
// call it, and parse the flags before you call [Config.NewManager].
//
// Three more flags override the durations in manager.Options, even without a Redis address:
//
//	--leader-elect-redis-lease-duration  or REDLOCK_LEASE_DURATION
//	--leader-elect-redis-renew-deadline  or REDLOCK_RENEW_DEADLINE
//	--leader-elect-redis-retry-period    or REDLOCK_RETRY_PERIOD
//
// If a flag or variable sets the LeaseDuration, all three durations in the options are ignored, because they were chosen together. The
// RenewDeadline then defaults to two thirds of the LeaseDuration, and the RetryPeriod to a fifth of the RenewDeadline: for example 60s, 40s
// and 8s. Use whole seconds for the LeaseDuration, because a Kubernetes Lease stores no fractions. NewManager rejects inconsistent
// durations.
//
// If one of your own flags has the same name as a duration flag, or as the Label or MaxAPIOutage flag, define it before you call BindFlags.
// Your flag then keeps its meaning, and the environment variable still works.
func (c *Config) BindFlags(flags *flag.FlagSet) {
	c.setDefaults()
	name := c.addressFlag()
	c.Redis.BindFlags(flags, name)
	flags.BoolVar(&c.OrLease, name+"-or-lease", c.OrLease, "elect with the Kubernetes Lease, and use Redis for fast handovers and to survive API server outages")
	flags.BoolVar(&c.AndLease, name+"-and-lease", c.AndLease, "require both the Kubernetes Lease and Redis to lead, during a migration")
	flags.StringVar(&c.Name, name+"-name", c.Name, "election `name` in Redis; give each cluster its own (default: the Lease name)")
	leaderflags.BindProofOfDeath(flags, name, &c.NoProofOfDeath)
	flags.Func(name+"-priority", "this replica's priority: the highest `number` leads; or set REDLOCK_PRIORITY", func(value string) error {
		c.hasPriorityFlag = true
		return c.setPriority("--"+name+"-priority", value)
	})
	const labelUsage = "`key` of a label for the leader's Pod, with the Lease name as its value"
	leaderflags.BindUnlessTaken(flags, name, "label", labelUsage, func(source, value string) error {
		c.setLabel(source, value) // NewManager checks the value.
		return nil
	})
	c.durations.bindFlags(flags, name)
}

func (c *Config) addressFlag() string { return cmp.Or(c.FlagName, leaderflags.Prefix) }

func (c *Config) readEnvironment() error {
	variable := textfile.Variable("priority")
	if value := os.Getenv(variable); value != "" && !c.hasPriorityFlag {
		if err := c.setPriority(variable, value); err != nil {
			return err
		}
	}
	variable = textfile.Variable("label")
	if value := os.Getenv(variable); value != "" && c.labelSource == "" {
		c.setLabel(variable, value)
	}
	if err := c.durations.readEnvironment(); err != nil {
		return err
	}
	return c.Redis.ReadEnvironment()
}

func (c *Config) setLabel(source, value string) {
	c.Label, c.labelSource = textfile.Trim(value), source
}

func (c *Config) setPriority(source, value string) (err error) {
	value = textfile.Trim(value)
	if c.Priority, err = strconv.Atoi(value); err != nil {
		return textfile.Invalid(source, value, "int")
	}
	return nil
}

func (c *Config) setDefaults() {
	if c.hasDefaults {
		return
	}
	c.hasDefaults, c.isOrLeaseByDefault = true, c.OrLease
	if !c.Durable {
		c.Redis.Manager.Volatile = true
	}
}

const namespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"

// complete gives o the namespace that its Lease would have, and all durations.
func complete(o *manager.Options) error {
	if o.LeaderElectionResourceLockInterface != nil {
		return errors.New("Options.LeaderElectionResourceLockInterface is set: remove either it or the Redis address")
	}
	if o.LeaderElectionID == "" {
		return errors.New(`Options.LeaderElectionID is "": give the election a name`)
	}
	if o.LeaderElectionNamespace == "" {
		namespace, err := textfile.Read(namespaceFile)
		if err != nil {
			return fmt.Errorf(`Options.LeaderElectionNamespace is "": set it outside of a Pod (%s: %w)`, namespaceFile, err)
		}
		o.LeaderElectionNamespace = textfile.Trim(namespace)
	}
	lease, renew, retry := ptr.Deref(o.LeaseDuration, 0), ptr.Deref(o.RenewDeadline, 0), ptr.Deref(o.RetryPeriod, 0)
	candidate.DefaultDurations(&lease, &renew, &retry)
	o.LeaseDuration, o.RenewDeadline, o.RetryPeriod = &lease, &renew, &retry
	o.LeaderElection = true // A user who gives an address of Redis wants an election.
	return nil
}
