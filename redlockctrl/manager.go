package redlockctrl

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// Manager is a controller-runtime manager.
type Manager struct {
	manager.Manager

	// Redis and Lock are nil without the address of a Redis. Other elections and jobs may use Redis until Start returns.
	Redis *connect.Connection
	Lock  *resourcelock.Lock
}

// NewManager is ctrl.NewManager with an election in Redis, if there is an address. It then turns LeaderElection on, ends the
// contexts of all Runnables when the lease is lost, serves the metrics of the election, and adds the readiness check
// "redis-election", which fails until this replica has once shown that it could lead.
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

func (m *Manager) build(c Config, cluster *rest.Config, o manager.Options) (err error) {
	c.setDefaults()
	if err := c.Redis.ReadEnvironment(); err != nil {
		return err
	}
	logger := log.Log.WithName("redlock")
	if !o.Logger.IsZero() {
		logger = o.Logger.WithName("redlock")
	}
	switch {
	case len(c.Redis.Addresses) > 0:
		return m.buildOnRedis(c, cluster, o, logger)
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
	if m.Redis, err = connect.Open(c.Redis); err != nil {
		return err
	}
	lock := resourcelock.Config{
		Manager: m.Redis.Manager, Namespace: o.LeaderElectionNamespace, Name: cmp.Or(c.Name, o.LeaderElectionID),
		Identity: c.Identity, Advertise: c.Advertise, LeaseDuration: *o.LeaseDuration, Logger: logger,
		QuorumFencing: true, FenceFloor: c.FenceFloor, FastHandover: !c.AndLease,
		HealthCheck: c.HealthCheck, FailureThreshold: c.FailureThreshold, StopTimeout: c.StopTimeout,
	}
	if m.Lock, err = resourcelock.New(lock); err != nil {
		return err
	}
	ready := &readiness{lock: lock, period: *o.RetryPeriod}
	o.LeaderElectionResourceLockInterface, o.BaseContext = m.Lock, baseContext(m.Lock, o.BaseContext)
	if c.AndLease {
		if o.LeaderElectionResourceLockInterface, err = newBothLocks(cluster, o, m.Lock, ready); err != nil {
			return err
		}
	}
	if m.Manager, err = manager.New(cluster, o); err != nil {
		return err
	}
	logger.Info("Electing in Redis", "redis", m.Redis.String(), "lease", m.Lock.Describe(), "volatile", c.Redis.Manager.Volatile, "andLease", c.AndLease)
	if c.StopTimeout > 0 {
		err = m.AddHealthzCheck(checkName, m.Lock.Check)
	}
	return errors.Join(err, m.Add(m.Lock), m.Add(ready), m.AddReadyzCheck(checkName, ready.check))
}

const checkName = "redis-election"

// baseContext returns contexts that end with the lease, and keep what the user's have.
func baseContext(lock *resourcelock.Lock, user manager.BaseContextFunc) manager.BaseContextFunc {
	if user == nil {
		return lock.BaseContext
	}
	return func() context.Context { return lock.BaseContextFrom(user()) }
}

// Start runs the manager, and then closes the connection to Redis. End the process when it returns: after a loss of the lease,
// work that ignores its context may still run.
func (m *Manager) Start(ctx context.Context) error {
	if m.Redis == nil {
		return m.Manager.Start(ctx)
	}
	defer m.Redis.Close()
	if err := metrics.Registry.Register(m.Lock.Collector()); err != nil { // several candidates in one process, as in a test
		m.GetLogger().Error(err, "The metrics of the election are not served")
	} else {
		defer metrics.Registry.Unregister(m.Lock.Collector())
	}
	return m.Manager.Start(ctx)
}
