//go:build (long || !race) && !gate

package resourcelock_test

import (
	"testing"

	"k8s.io/client-go/tools/leaderelection"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/apiwait"
	"github.com/ndyakov/go-redlock/internal/testkit/endings"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/resourcelock"
)

var allStores = []endings.Store{endings.RedisAlone, endings.OrLease, endings.AndLease}

func lockOf(p *endings.Process) *resourcelock.Lock {
	config := resourcelock.Config{
		Manager: p.Redis, Namespace: endings.Namespace, Name: endings.Name, Identity: p.Identity,
		LeaseDuration: p.Lease, RetryPeriod: p.Retry, FastHandover: true, HealthCheck: p.HealthCheck, ProofOfDeath: true,
	}
	switch p.Store {
	case endings.OrLease:
		config.OrLease = &resourcelock.Lease{Client: p.Leases()}
	case endings.AndLease:
		config.AndLease = &resourcelock.Lease{Client: p.Leases()}
	default:
		config.CanWork = apiwait.Enable(p.Cluster).Check
	}
	lock, err := resourcelock.New(config)
	must.Succeed(p.T, err)
	return lock
}

func TestEndingsUnderClientGoGiveOneLeader(t *testing.T) {
	endings.Run(t, endings.Entrance{Stores: allStores, HasHealthCheck: true, Main: func(p *endings.Process) {
		lock := lockOf(p)
		ctx, cancel := lock.Context(p.Signal)
		defer cancel()
		leaderelection.RunOrDie(ctx, p.ElectorConfig(lock))
		p.AwaitWork()
	}})
}

func TestEndingsInAManagerGiveOneLeader(t *testing.T) {
	endings.Run(t, endings.Entrance{Stores: allStores, HasHealthCheck: true, IsManager: true, Main: func(p *endings.Process) {
		lock := lockOf(p)
		options := p.ManagerOptions(lock)
		options.BaseContext = lock.BaseContext
		mgr, err := manager.New(p.Cluster, options)
		must.Succeed(p.T, err)
		must.Succeed(p.T, mgr.Add(lock))
		p.RunManager(mgr)
	}})
}
