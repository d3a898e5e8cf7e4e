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

// Config configures the election of a manager. Most operators set only OrLease, and give the address of Redis with a flag. The zero
// value elects in Redis alone.
//
// A flag overrides its environment variable, and a variable overrides the field. Without an address of Redis the manager is that of
// ctrl.NewManager, and only Label, FlagName and the flags for the durations have an effect.
type Config struct {
	// Redis says how to reach Redis: its address, the user and the password, and the files for TLS. Most programs leave it empty, so
	// that the Deployment decides. The flag for the address is --leader-elect-redis, and its variable is REDLOCK_REDIS. The other flags
	// add -user, -password-file, -ca and so on to that name: see
	// https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md#settings. Default: no address. With OrLease an empty address is the
	// same as none. Without it, an empty one is refused, because this replica would elect apart from the others.
	Redis connect.Config

	// Durable says that Redis keeps every write that it has acknowledged, as one server with "appendfsync always" does. Epochs then
	// come from a counter, and do not depend on clocks. Do not set it for a Redis that may lose data: with Redis alone, a loss could
	// then give two leaders, or an old epoch again.
	//
	// By default the manager expects that Redis may forget everything, and turns Redis.Manager.Volatile on. Epochs are then
	// microseconds since 1970, so store them in 64 bits. With Redis alone, the clocks of the replicas must differ by less than half a
	// LeaseDuration, and the very first term waits for one LeaseDuration, because an empty Redis may have forgotten a leader.
	//
	// The flag --leader-elect-redis-volatile=false does the same as this field.
	Durable bool

	// OrLease keeps the Kubernetes Lease, which still decides who leads. Redis lets the leader live through an outage of the API server,
	// and tells followers of a release within milliseconds. While Redis is away, or has no address, the election is that of a plain
	// Lease. So a rolling update can add the address or remove it, and Redis needs neither persistence nor settings for its failovers.
	// The price is the wait that MaxAPIOutage describes.
	//
	// The manager needs the rights to get, create and update leases, and all replicas must be in one cluster. The API server gets the
	// same requests for the Lease as before, and with a RetryPeriod above 5s an idle replica with informers reads it every 5s.
	// Each follower also reads Redis once per RetryPeriod. While Redis is away, priorities,
	// the history of terms and "redlock step-down" do not work. With Redlock, the leader lives on any majority of the servers.
	//
	// The leader relies on Redis only if it can tell one server from another. For that, the server must report its run ID, and
	// the Redis user needs INFO and the keys that end in :term and :timer. Otherwise the leader logs what is missing. Handovers are then
	// still fast, but an outage of the API server ends the term.
	//
	// Default: false, with which Redis alone elects. Replicas with Redis alone and replicas with OrLease do not exclude each other. The
	// flag is --leader-elect-redis-or-lease. It needs an address, unless the field is set too. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#how-it-works.
	OrLease bool

	// MaxAPIOutage is for how long a leader with OrLease goes on without the API server. A longer one survives longer outages. But the
	// next leader must wait just as long if the last one has vanished, and no follower reaches the Redis process that it had.
	//
	// Replicas may have different values, because the leader writes its own on the Lease. The minimum is one LeaseDuration. Default: 8
	// LeaseDurations, which is two minutes with the default durations. The flag is --leader-elect-redis-max-api-outage, and the variable
	// is REDLOCK_MAX_API_OUTAGE. See https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#the-price.
	MaxAPIOutage time.Duration

	// NoWaitForAPIServer lets every request fail at once during an outage of the API server. Informers and work queues then back off,
	// and the leader may see no change for a minute after the outage.
	//
	// By default, a request that fails in an outage waits for its end. That holds for the manager's clients, and for those made from
	// its GetConfig. Package apiwait says which requests wait, and for how long.
	//
	// With AndLease no request waits. A call of apiwait.Enable overrides both fields. This one has no flag.
	NoWaitForAPIServer bool

	// AndLease makes the leader need both its Kubernetes Lease and Redis. Such a leader excludes replicas that use only one of them, so
	// this is the middle step of the rolling updates from a Lease to Redis alone, and back. Do not stay in it, because an outage of
	// either Redis or the API server ends the term.
	//
	// It is refused together with OrLease, and without an address. Default: false. The flag is --leader-elect-redis-and-lease. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/migrating.md#from-a-lease-to-redis-alone.
	AndLease bool

	// Name is the name of the election in Redis, whose keys begin with {namespace/name}. The Kubernetes Lease is always named after
	// LeaderElectionID.
	//
	// Give each cluster that shares a Redis its own name, or its own database. Under one name, only one cluster's leader gets the
	// benefits of Redis with OrLease. Without OrLease, only one of the clusters has a leader at all. With Redis alone, do not change the
	// name in a rolling update, because replicas with different names do not exclude each other.
	//
	// Default: LeaderElectionID. The flag is --leader-elect-redis-name.
	Name string

	// Identity is the name of this replica on the Lease, in logs and events, and in the history of terms. "redlock step-down --to"
	// picks the successor by it, so give each replica its own. Default: the host name, an underscore and a random UUID.
	Identity string

	// Advertise is a value that others can read from Redis while this replica leads, such as the address at which it serves. They
	// read it with [election.Watch]. It may have at most 4 KiB of valid UTF-8. Default: none.
	Advertise string

	// FenceFloor returns a number that the epoch of the next term must exceed, such as the highest epoch that your storage has
	// accepted. Epochs then grow even if Redis and the Lease have lost the last one, and the clock is wrong or not used.
	//
	// It is called before every attempt to begin a term, and an error fails the attempt. So nobody can become the leader while its
	// source is away. Read the floor from the storage that you fence, and not from Redis, whose outage OrLease could otherwise not
	// bridge. For Kubernetes objects, use [fenced.Fence.Floor]. Default: none.
	FenceFloor func(context.Context) (uint64, error)

	// HealthCheck decides whether this replica may lead. It is called every RetryPeriod, and must answer within that time. A replica
	// stays out of the election until the check passes. After FailureThreshold failures in a row a leader stops its manager, whose
	// Start returns [election.ErrUnhealthy].
	//
	// The leader stops even if no other replica is healthy. So if all replicas check the same database, nobody leads while that is
	// away. Use CanWork if the leader should stay until a better replica is there. Default: none.
	HealthCheck func(context.Context) error

	// FailureThreshold is how often in a row HealthCheck, CanWork or the check of the API server must fail before that counts. A higher
	// one tolerates longer glitches, and replaces a broken leader later. Default: 3, which is 6s with the default RetryPeriod.
	FailureThreshold int

	// StopTimeout is how long a leader may take to stop, counted from when its manager begins to stop. After that the liveness check
	// "redis-election" fails, so that Kubernetes ends a process whose work ignores its context. Keep it above your longest piece of
	// work, and below GracefulShutdownTimeout, after which controller-runtime releases the lease although the work still runs.
	//
	// Default: no limit, and no such liveness check. A stop that takes more than a LeaseDuration is logged.
	StopTimeout time.Duration

	// Priority prefers this replica: among those that can work, the highest one leads. Use it, for example, for the replicas in the
	// zone of your database. A leader steps down for a replica that has had a higher priority for one LeaseDuration. Each such handover
	// ends the leader's process, because its Start returns [election.ErrSteppedDown].
	//
	// It must fit 32 bits. With AndLease it is ignored, and the log says so. Default: 0. The flag is --leader-elect-redis-priority, and
	// the variable is REDLOCK_PRIORITY.
	Priority int

	// CanWork is a check of your own, besides the built-in one that the API server answers. It is called every RetryPeriod, and must
	// answer within that time. After FailureThreshold failures in a row, this replica ranks below all that pass both checks, whatever
	// their Priority. So a leader that cannot work makes way for such a replica, and keeps leading while there is none.
	//
	// With AndLease, neither check runs. Default: only the built-in check.
	CanWork func(context.Context) error

	// NoProofOfDeath makes the next leader wait for the LeaseDuration after a crash. Set it if work of a term can outlive the
	// container. The flag is --leader-elect-redis-proof-of-death=false.
	//
	// By default, the term of a leader that has crashed ends as soon as the kubelet has started its container again. The kubelet does
	// that only after the last container has ended, so the new process has a proof that its predecessor is dead. The history of terms
	// then says "crashed". Requests that the dead process had sent may still arrive in the next term, and only fencing refuses them.
	//
	// The crash may be the fault of that replica, so the new process lets others go first for 20 LeaseDurations, five minutes by
	// default. It leaves a free lease to them for up to 200ms, and its Priority does not count. The five minutes double
	// each time the replica crashes again while it leads, up to about five hours. A term that lasts for an hour resets them.
	//
	// There is no proof in these cases, and the next leader waits until the lease has expired:
	//   - The leader is frozen or cut off, its node is lost, or its Pod is deleted or evicted. A new Pod proves nothing, even with the
	//     same name, because the old one may still run after a forced deletion.
	//   - The process cannot see the mount of its termination log, as outside of a Pod or with gVisor. A static Pod has no proof either,
	//     because its UID is not unique.
	//   - The leader had the proof turned off, or ran a version of this library without it.
	//   - The kubelet starts the container too late. It waits for 10s after a second crash within ten minutes, and then twice as long
	//     each time. With Redis alone, a process that starts after the lease has expired does not learn of the crash, and so does not
	//     let others go first.
	//
	// With Redis alone, the proof does not shorten the pause after Redis has lost its data. Do not let two clusters that were restored
	// from one backup of etcd share an election: their Pods have the same UIDs, so one could take the other's leader for dead.
	NoProofOfDeath bool

	// Label is the key of a label that only the leader's Pod has, so that a Service can select the leader while all Pods are ready. The
	// label's value is LeaderElectionID. Keep it out of the Deployment's template and selector. The manager needs the rights to list
	// and patch pods in its namespace, and these cover all Pods there.
	//
	// The label directs traffic, and is no lock: a former leader that was frozen, or cannot reach the API server, can get requests for
	// a while.
	//   - A leader removes its label before it releases the lease. It waits at most 1s for that, or 125ms if it has lost the lease.
	//   - A new leader first removes the label from other Pods, and checks every 10s that it alone has it. A container that starts
	//     removes the label from its own Pod, whether or not it will lead.
	//   - A replica never removes or overwrites another value of the key. A leader whose Pod has one logs that, and leads without
	//     the label. Two releases with one LeaderElectionID in one namespace need two keys.
	//   - A leader that cannot set the label stays the leader, and tries again at least every 5s. If rights are missing, one line in
	//     the log names them.
	//   - Without an address of Redis, the holder of the Lease has the label. If LeaderElection is off as well, all replicas work, and
	//     all have the label.
	//
	// The Pod's name is the host name, and its namespace is that of the ServiceAccount. The variables POD_NAME and POD_NAMESPACE
	// override them. Set POD_NAME from metadata.name if the Pod has hostNetwork or a hostname. Outside of a Pod the manager logs one
	// line, and labels nothing.
	//
	// Default: no label. The flag is --leader-elect-redis-label, and the variable is REDLOCK_LABEL.
	Label string

	// FlagName is the name of the flag for the address, and the beginning of the names of all other flags. With "redis", they are
	// --redis, --redis-password-file and so on. The variables keep their names. Default: leader-elect-redis.
	FlagName string

	hasDefaults, hasPriorityFlag bool
	isOrLeaseByDefault           bool // The program has set OrLease. If only the flag has, a missing address is an error.

	labelSource string // Errors name this flag or variable, which has set Label.
	durations   durations
}

// BindFlags adds --leader-elect-redis, --leader-elect-redis-password-file and the other flags, which the comments of the fields name.
// Set the fields before you call it, and parse the flags before you call [Config.NewManager].
//
// Three more flags override the durations of manager.Options, also without an address of Redis:
//
//	--leader-elect-redis-lease-duration  or REDLOCK_LEASE_DURATION
//	--leader-elect-redis-renew-deadline  or REDLOCK_RENEW_DEADLINE
//	--leader-elect-redis-retry-period    or REDLOCK_RETRY_PERIOD
//
// If a flag or variable gives the LeaseDuration, all three durations of the options are ignored, because they were chosen for another
// one. Unless flags or variables give them too, the RenewDeadline is then two thirds of the LeaseDuration, and the RetryPeriod a fifth
// of the RenewDeadline. So 60s gives 60s, 40s and 8s. Give the LeaseDuration in whole seconds, because a Kubernetes Lease keeps no
// fractions. NewManager refuses durations that contradict each other.
//
// If your program has its own flag with one of these three names, or with that of the flag for Label or MaxAPIOutage, define it before
// BindFlags. Your flag then keeps its meaning, and the variable still gives the setting.
func (c *Config) BindFlags(flags *flag.FlagSet) {
	c.setDefaults()
	name := c.addressFlag()
	c.Redis.BindFlags(flags, name)
	flags.BoolVar(&c.OrLease, name+"-or-lease", c.OrLease, "elect with the Kubernetes Lease, and use Redis for fast handovers and outages of the API server")
	flags.BoolVar(&c.AndLease, name+"-and-lease", c.AndLease, "lead only with the Kubernetes Lease as well, during a migration")
	flags.StringVar(&c.Name, name+"-name", c.Name, "`name` of the election in Redis; give each cluster its own (default: that of the Lease)")
	leaderflags.BindProofOfDeath(flags, name, &c.NoProofOfDeath)
	flags.Func(name+"-priority", "`number` that prefers this replica: the highest one leads; or set REDLOCK_PRIORITY", func(value string) error {
		c.hasPriorityFlag = true
		return c.setPriority("--"+name+"-priority", value)
	})
	const labelUsage = "`key` of a label for the leader's Pod, with the name of the Lease as its value"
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
		return errors.New("Options.LeaderElectionResourceLockInterface is set: remove it, or the address of Redis")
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
