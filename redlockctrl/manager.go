package redlockctrl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/kube/leaderflags"
	"github.com/ndyakov/go-redlock/internal/leadermetrics"
	"github.com/ndyakov/go-redlock/internal/redislog"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// Manager is a controller-runtime manager whose election uses Redis. [Config.NewManager] builds it. Pass it wherever a ctrl.Manager
// is expected.
type Manager struct {
	manager.Manager

	// Redis is the election's connection. Other elections, locks and jobs may use it until Start returns. It is nil without a Redis
	// address.
	Redis *connect.Connection

	// Lock is the manager's resource lock. It reports this replica's identity and current epoch. It is nil without a Redis address.
	Lock *resourcelock.Lock

	apiServer    *kubeapi.Monitor
	ready        *readiness
	events       *events
	label        *leaderLabel            // The label is nil without Config.Label, and outside of a Pod.
	collectors   [2]prometheus.Collector // An array keeps the type Manager comparable.
	hasStarted   atomic.Bool
	logsUnfenced sync.Once // FencedClient logs only once that it has no epochs.

	// AddJobs uses these.
	addressFlag string
	election    *kubelock.Config
	schedulers  atomic.Int32
}

// NewManager replaces ctrl.NewManager. It reads the environment variables, and logs the election mode. Without a Redis address, it behaves
// like ctrl.NewManager. The rest of this comment describes a manager with an address.
//
// In Reconcile and other Runnables, [election.EpochFrom] returns the current epoch, including on Redlock. When the lease is lost, the
// contexts of all Runnables are cancelled with the cause [election.ErrLost].
//
// # Leader election options
//
//   - LeaderElection is always enabled.
//   - LeaderElectionID is required, and so is LeaderElectionNamespace outside a Pod. They identify the election, as with a Lease.
//   - LeaderElectionReleaseOnCancel lets the next replica lead within milliseconds of a shutdown. Without it, that replica waits until
//     the lease has expired.
//   - LeaseDuration, RenewDeadline and RetryPeriod mean the same as with a Lease, and default to 15s, 10s and 2s. Flags and variables
//     override them: see [Config.BindFlags].
//   - LeaderElectionConfig selects the cluster and user for the Kubernetes Lease, events and the Pod label.
//   - LeaderElectionLabels go on the Kubernetes Lease, if there is one. Redis has no labels: use [Config.Advertise].
//   - LeaderElectionResourceLock is ignored, because client-go supports only leases.
//   - LeaderElectionResourceLockInterface is rejected.
//   - EventBroadcaster does not receive election events.
//
// Elected, controller warm-up and the leader_election_master_status metric work as with a Lease.
//
// # Readiness
//
// The readiness check "redis-election" fails until this replica has verified that it could lead. So a rollout stops at its first Pod if
// Redis rejects the password or commands, or if the replica needs the Kubernetes Lease and lacks permission to update it. With OrLease, a
// replica becomes ready even if Redis is unreachable. With Redis alone it does not. A later outage never makes a replica unready, so its
// webhooks stay in service.
//
// Readiness does not wait for the cache, because the cache may need your conversion webhook, which receives requests only when its Pod is
// ready. For the same reason, readiness waits for [Config.FenceFloor] only in a manager without webhooks.
//
// # API server outages
//
// The manager's clients have package apiwait built in. The probe reads the Lease, or /livez if there is no Lease or if LeaderElectionConfig
// names another server or user.
//
//   - During an outage, failed informer and reconciler requests wait until the server is back: see [Config.NoWaitForAPIServer].
//   - If only the leader cannot reach the server, it hands over. [Manager.CheckAPIServer] does the same for shards and for Runnables with
//     their own election.
//   - If a connection serves no request for 10s, the manager closes it, and its clients reconnect.
//   - If the server rejects the leader's previously valid credentials for two thirds of the LeaseDuration, Start returns
//     [election.ErrLost]. The same applies if the server has a new CA. A restart reloads the credentials and the CA.
//   - If the Lease reverts to an earlier version, etcd has been restored, and the caches are invalid. Start then returns an error in the
//     leader, and in each follower that has an informer.
//
// The manager uses a copy of cluster, which GetConfig returns. Create your other clients from that copy, or call apiwait.Enable on cluster
// first. Lease requests bypass its rate limit.
//
// # Metrics, events and logs
//
// The manager's /metrics endpoint includes the election metrics: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/operating.md#metrics.
//
// The manager records the Kubernetes events "became leader" and "stopped leading", and the warning WaitingForLeader. Without permission to
// create events, it logs one line and works as usual.
//
// The election logs to the manager's logger, under the name "redlock". go-redis logs there too, as "redlock.go-redis". Its logger is
// global, so this includes your own Redis clients. To use another logger, call redis.SetLogger in main. With OrLease, go-redis connection
// failures are logged once a minute, at level 1, because the election already reports Redis outages.
func (c Config) NewManager(cluster *rest.Config, o manager.Options) (*Manager, error) {
	m := new(Manager)
	if err := m.build(c, cluster, o); err != nil {
		if m.Redis != nil {
			_ = m.Redis.Close()
		}
		return nil, fmt.Errorf("redlockctrl: %w", err)
	}
	return m, nil
}

func (m *Manager) build(c Config, cluster *rest.Config, o manager.Options) error {
	c.setDefaults()
	m.addressFlag = c.addressFlag()
	if err := c.readEnvironment(); err != nil {
		return err
	}
	if c.OrLease {
		c.Redis.Addresses = leaderflags.BesideALease(c.Redis.Addresses)
	}
	if err := c.applyDurations(&o); err != nil {
		return err
	}
	if err := c.checkLabel(o); err != nil {
		return err
	}
	logger := log.Log.WithName("redlock")
	if !o.Logger.IsZero() {
		logger = o.Logger.WithName("redlock")
	}
	if err := m.buildManager(c, cluster, o, logger); err != nil {
		return err
	}
	return m.addLabel(c, cluster, o, logger)
}

func (m *Manager) buildManager(c Config, cluster *rest.Config, o manager.Options, logger logr.Logger) (err error) {
	switch {
	case c.OrLease && c.AndLease:
		return errors.New("Config.OrLease and Config.AndLease, or their flags, are both set: choose one")
	case len(c.Redis.Addresses) > 0:
		return m.buildOnRedis(c, cluster, o, logger)
	case c.OrLease && !c.isOrLeaseByDefault:
		return errors.New("the flag for OrLease is set, and Redis has no address: give one")
	case c.AndLease:
		return errors.New("Config.AndLease or its flag is set, and Redis has no address: give one")
	case o.LeaderElection:
		logger.Info("Electing with a Kubernetes Lease: Redis has no address")
	default:
		logger.Info("Not electing: LeaderElection is off, and Redis has no address")
	}
	m.Manager, err = manager.New(cluster, o)
	return err
}

func (m *Manager) buildOnRedis(c Config, cluster *rest.Config, o manager.Options, logger logr.Logger) (err error) {
	if cluster == nil {
		return errors.New("the rest.Config is nil: pass the cluster's config")
	}
	if err := complete(&o); err != nil {
		return err
	}
	if c.Redis.Manager.Logger.IsZero() {
		c.Redis.Manager.Logger = logger
	}
	redislog.SendTo(logger.WithName("go-redis"), c.OrLease)
	if m.Redis == nil { // A test in virtual time brings its own connection.
		if m.Redis, err = connect.Open(c.Redis); err != nil {
			return err
		}
	}
	if m.events, err = newEvents(cmp.Or(o.LeaderElectionConfig, cluster), logger); err != nil {
		return err
	}
	lock := m.lockConfig(c, o, logger)
	switch {
	case c.OrLease:
		lock.OrLease, err = m.leaseOf(cluster, o)
	case c.AndLease:
		lock.AndLease, err = m.leaseOf(cluster, o)
	}
	if err != nil {
		return err
	}
	// With AndLease, an outage of the API server ends the leader's process.
	cluster = rest.CopyConfig(cluster)
	m.apiServer = kubeapi.Install(cluster, !c.NoWaitForAPIServer && !c.AndLease, logger.Info)
	var monitor *kubeapi.Election
	if !c.AndLease {
		monitor = m.joinMonitor(cluster, o, &lock)
		lock.CanWork = checkAll(m.CheckAPIServer, c.canWork)
	}
	core, err := kubelock.New(lock)
	if err != nil {
		return err
	}
	m.Lock, m.election = (*resourcelock.Lock)(core), &lock
	m.ready = &readiness{lock: m.election, probeStores: m.Lock.Probe}
	o.LeaderElectionResourceLockInterface, o.BaseContext = core.Campaign(nil), baseContext(m.Lock, o.BaseContext)
	if m.Manager, err = manager.New(cluster, o); err != nil {
		return err
	}
	core.LogStart(m.Redis.String(), c.Redis.Manager.Volatile)
	if c.StopTimeout > 0 {
		err = m.AddHealthzCheck(checkName, m.Lock.Check)
	}
	if monitor != nil {
		err = errors.Join(err, m.Add(apiMonitor{monitor, m.Lock}))
	}
	last := predecessor{lock: lock, released: leadermetrics.NewReleasedEpoch(m.Lock.Describe())}
	m.collectors = [...]prometheus.Collector{m.Lock.Collector(), last.released}
	return errors.Join(err, m.Add(m.Lock), m.Add(last), m.AddReadyzCheck(checkName, m.ready.check))
}

func (m *Manager) lockConfig(c Config, o manager.Options, logger logr.Logger) kubelock.Config {
	lock := kubelock.Config{
		Config: candidate.Config{
			Manager: m.Redis.Manager, Namespace: o.LeaderElectionNamespace, Name: cmp.Or(c.Name, o.LeaderElectionID),
			Identity: c.Identity, Advertise: c.Advertise, Logger: logger, RetryPeriod: *o.RetryPeriod,
			QuorumFencing: true, FenceFloor: c.FenceFloor, ProofOfDeath: !c.NoProofOfDeath,
			HealthCheck: c.HealthCheck, FailureThreshold: c.FailureThreshold, StopTimeout: c.StopTimeout,
		},
		LeaseDuration: *o.LeaseDuration, MaxAPIOutage: c.MaxAPIOutage, FastHandover: true, EventRecorder: m.events,
		Driver: kubelock.WrappedManager,
	}
	switch {
	case !c.AndLease:
		lock.Priority = c.Priority
	case c.Priority != 0 || c.CanWork != nil: // Replicas with only a Lease would not wait for a better one.
		logger.Info("Ignoring Priority and CanWork while the Kubernetes Lease is held as well", "priority", c.Priority)
	}
	return lock
}

const checkName = "redis-election"

// baseContext returns contexts that end with the lease, and that derive from the user's base context.
func baseContext(lock *resourcelock.Lock, user manager.BaseContextFunc) manager.BaseContextFunc {
	if user == nil {
		return lock.BaseContext
	}
	return func() context.Context { return lock.BaseContextFrom(user()) }
}
