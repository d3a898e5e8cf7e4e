// Package redlockctrl builds a controller-runtime manager that is elected in Redis.
//
//	leader := redlockctrl.Config{OrLease: true}
//	leader.BindFlags(flag.CommandLine)
//	flag.Parse()
//	...
//	mgr, err := leader.NewManager(ctrl.GetConfigOrDie(), options) // was: ctrl.NewManager
//
// With --leader-elect-redis or REDLOCK_REDIS the election uses that Redis beside its Kubernetes Lease. Without an address it is the
// manager of ctrl.NewManager. In Reconcile, election.EpochFrom returns the epoch of the term.
//
// Without OrLease, Redis alone elects. Clusters that share a Redis then elect one leader between them, unless each has its own
// Config.Name.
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
	"github.com/ndyakov/go-redlock/internal/textfile"
)

// Config configures the election of a manager. The zero value is ready to use. Flags go before the variables of
// connect.Config.ReadEnvironment, and these before the fields.
type Config struct {
	// Redis says how to reach Redis.
	Redis connect.Config

	// Durable says that Redis keeps every write that it has acknowledged. Otherwise Redis.Manager.Volatile is turned on.
	Durable bool

	// OrLease keeps the Kubernetes Lease, and uses Redis to make it better. The leader lives through an outage of the API server, and a
	// follower takes over within milliseconds of a release. While Redis is away, or has no address, the election is that of a plain
	// Lease. So a rolling update can add the address, or remove it. The manager needs its rights on leases. See docs/or-lease.md.
	OrLease bool

	// MaxAPIOutage is for how long a leader with OrLease goes on without the API server. It is also how long the next leader waits if
	// the leader and its Redis vanish at the same moment. Default: 8 LeaseDurations, which is two minutes.
	MaxAPIOutage time.Duration

	// AndLease makes the leader need its Kubernetes Lease as well as Redis, for the rolling updates to Redis alone and back.
	AndLease bool

	// Name is the name of the election in Redis. Default: LeaderElectionID.
	Name string

	// Identity, Advertise and FenceFloor are those of resourcelock.Config.
	Identity, Advertise string
	FenceFloor          func(context.Context) (uint64, error)

	// HealthCheck, FailureThreshold and StopTimeout are those of resourcelock.Config. An unhealthy leader stops its manager, whose
	// Start returns election.ErrUnhealthy. A StopTimeout adds the liveness check "redis-election". Without an address of Redis they
	// have no effect.
	HealthCheck      func(context.Context) error
	FailureThreshold int
	StopTimeout      time.Duration

	// Priority prefers this replica: among those that can work, the highest one leads. Its variable is REDLOCK_PRIORITY.
	Priority int

	// CanWork is a check of your own, besides the built-in one that the API server answers. After FailureThreshold failures in a row
	// a leader makes way for a replica that passes both. It keeps leading while there is none.
	//
	// Priority and CanWork have no effect with AndLease, or without an address of Redis.
	CanWork func(context.Context) error

	// NoProofOfDeath makes the next leader wait for the LeaseDuration after a crash. By default the term of a leader that has crashed
	// ends as soon as the kubelet has started its container again. Set it if work of a term can outlive the container. See
	// docs/crashes.md.
	NoProofOfDeath bool

	// Label is the key of a label that the leader's Pod has, so that a Service can select it while all Pods are ready. The label's value
	// is LeaderElectionID. It needs the rights to list and patch pods, and works without an address of Redis too. POD_NAME and
	// POD_NAMESPACE name the Pod; the defaults are the host name and the namespace of the ServiceAccount. Its variable is REDLOCK_LABEL.
	Label string

	// FlagName is the name of the flag for the address, and the beginning of the others. Default: leader-elect-redis.
	FlagName string

	hasDefaults, hasPriorityFlag bool
	isOrLeaseByDefault           bool // and not by its flag, which makes no sense without an address

	labelSource string // the flag or variable that has set Label
	durations   durations
}

// BindFlags adds --leader-elect-redis, --leader-elect-redis-password-file and the other flags. Set fields before it.
//
// The flags that end in -lease-duration, -renew-deadline and -retry-period, and then REDLOCK_LEASE_DURATION, REDLOCK_RENEW_DEADLINE and
// REDLOCK_RETRY_PERIOD, go before manager.Options. If only the first is given, the others follow it in the proportions 15:10:2.
// These three flags and the one that ends in -label are left out if flags has one of that name already.
func (c *Config) BindFlags(flags *flag.FlagSet) {
	c.setDefaults()
	name := cmp.Or(c.FlagName, "leader-elect-redis")
	c.Redis.BindFlags(flags, name)
	flags.BoolVar(&c.OrLease, name+"-or-lease", c.OrLease, "elect with the Kubernetes Lease, and use Redis for fast handovers and outages of the API server")
	flags.BoolVar(&c.AndLease, name+"-and-lease", c.AndLease, "lead only with the Kubernetes Lease as well, during a migration")
	flags.StringVar(&c.Name, name+"-name", c.Name, "`name` of the election in Redis; give each cluster its own (default: that of the Lease)")
	flags.BoolFunc(name+"-proof-of-death", "end the term of a crashed leader as soon as its container starts again (default true)", c.setProofOfDeath)
	flags.Func(name+"-priority", "`number` that prefers this replica: the highest one leads; or set REDLOCK_PRIORITY", func(value string) error {
		c.hasPriorityFlag = true
		return c.setPriority("--"+name+"-priority", value)
	})
	const labelUsage = "`key` of a label for the leader's Pod, with the name of the Lease as its value"
	bindUnlessTaken(flags, name, "label", labelUsage, func(source, value string) error {
		c.setLabel(source, value) // NewManager checks it, like the field
		return nil
	})
	c.durations.bindFlags(flags, name)
}

// bindUnlessTaken leaves a name to a program that has had such a flag for longer than this package: a second one would panic.
func bindUnlessTaken(flags *flag.FlagSet, prefix, setting, usage string, set func(source, value string) error) {
	name := prefix + "-" + setting
	if flags.Lookup(name) != nil {
		return
	}
	flags.Func(name, usage+"; or set "+textfile.Variable(setting), func(value string) error { return set("--"+name, value) })
}

func (c *Config) setProofOfDeath(value string) error {
	isOn, err := strconv.ParseBool(value)
	if err != nil {
		return errors.New("give true or false")
	}
	c.NoProofOfDeath = !isOn
	return nil
}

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
	o.LeaderElection = true // whoever names a Redis does not want all replicas to work
	return nil
}
