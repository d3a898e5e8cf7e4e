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
	"github.com/ndyakov/go-redlock/internal/electorhook"
	"github.com/ndyakov/go-redlock/internal/leadermetrics"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// Manager is a controller-runtime manager.
type Manager struct {
	manager.Manager

	// Redis and Lock are nil without the address of a Redis. Other elections and jobs may use Redis until Start returns.
	Redis *connect.Connection
	Lock  *resourcelock.Lock

	ready       *readiness
	events      *events
	label       *leaderLabel            // nil without Config.Label, or outside of a Pod
	isAPISilent chan struct{}           // see closeSilentConnections
	collectors  [2]prometheus.Collector // no slice: a Manager has always been comparable
	hasStarted  atomic.Bool
	saysPlain   sync.Once // that FencedClient has no epochs
}

// NewManager is ctrl.NewManager with an election in Redis, if there is an address. It then turns LeaderElection on, ends the
// contexts of all Runnables when the lease is lost, prefers replicas that reach the API server, serves the metrics of the
// election, and adds the readiness check "redis-election", which fails until this replica has once shown that it could lead.
//
// From then on go-redis logs to the manager's logger, for all its clients in the process, unless you call redis.SetLogger.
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
	if err := c.readEnvironment(); err != nil {
		return err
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
	if err := complete(&o); err != nil {
		return err
	}
	if c.Redis.Manager.Logger.IsZero() {
		c.Redis.Manager.Logger = logger
	}
	logRedisTo(logger.WithName("go-redis"))
	if m.Redis, err = connect.Open(c.Redis); err != nil {
		return err
	}
	if m.events, err = newEvents(cmp.Or(o.LeaderElectionConfig, cluster), logger); err != nil {
		return err
	}
	m.isAPISilent = make(chan struct{})
	lock := m.lockConfig(c, o, logger)
	switch {
	case c.OrLease:
		lock.OrLease, err = leaseOf(cluster, o)
	case c.AndLease:
		lock.AndLease, err = leaseOf(cluster, o)
	}
	if err != nil {
		return err
	}
	if m.Lock, err = resourcelock.New(lock); err != nil {
		return err
	}
	m.ready = &readiness{lock: lock, probeStores: m.Lock.Probe}
	o.LeaderElectionResourceLockInterface, o.BaseContext = electorhook.ForManager(m.Lock), baseContext(m.Lock, o.BaseContext)
	if m.Manager, err = manager.New(cluster, o); err != nil {
		return err
	}
	logger.Info("Electing in Redis", "redis", m.Redis.String(), "lease", m.Lock.Describe(),
		"volatile", c.Redis.Manager.Volatile, "orLease", c.OrLease, "andLease", c.AndLease, "priority", lock.Priority)
	if c.StopTimeout > 0 {
		err = m.AddHealthzCheck(checkName, m.Lock.Check)
	}
	last := predecessor{lock: lock, released: leadermetrics.NewReleasedEpoch(m.Lock.Describe())}
	m.collectors = [...]prometheus.Collector{m.Lock.Collector(), last.released}
	return errors.Join(err, m.Add(m.Lock), m.Add(last), m.AddReadyzCheck(checkName, m.ready.check))
}

func (m *Manager) lockConfig(c Config, o manager.Options, logger logr.Logger) resourcelock.Config {
	lock := resourcelock.Config{
		Manager: m.Redis.Manager, Namespace: o.LeaderElectionNamespace, Name: cmp.Or(c.Name, o.LeaderElectionID),
		Identity: c.Identity, Advertise: c.Advertise, Logger: logger,
		LeaseDuration: *o.LeaseDuration, RetryPeriod: *o.RetryPeriod, MaxAPIOutage: c.MaxAPIOutage,
		QuorumFencing: true, FenceFloor: c.FenceFloor, FastHandover: true, EventRecorder: m.events, ProofOfDeath: !c.NoProofOfDeath,
		HealthCheck: c.HealthCheck, FailureThreshold: c.FailureThreshold, StopTimeout: c.StopTimeout,
	}
	switch {
	case !c.AndLease:
		lock.Priority, lock.CanWork = c.Priority, m.canWork(c.CanWork)
	case c.Priority != 0 || c.CanWork != nil: // replicas with only a Lease would not wait for a better one
		logger.Info("Ignoring Priority and CanWork while the Kubernetes Lease is held as well", "priority", c.Priority)
	}
	return lock
}

const checkName = "redis-election"

// baseContext returns contexts that end with the lease, and keep what the user's have.
func baseContext(lock *resourcelock.Lock, user manager.BaseContextFunc) manager.BaseContextFunc {
	if user == nil {
		return lock.BaseContext
	}
	return func() context.Context { return lock.BaseContextFrom(user()) }
}
