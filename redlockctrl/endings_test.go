//go:build long || !race

package redlockctrl

import (
	"testing"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/endings"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestEndingsGiveOneLeader(t *testing.T) {
	stores := []endings.Store{endings.RedisAlone, endings.OrLease, endings.AndLease}
	endings.Run(t, endings.Entrance{Stores: stores, HasHealthCheck: true, IsManager: true, Main: func(p *endings.Process) {
		c := Config{Identity: p.Identity, HealthCheck: p.HealthCheck, OrLease: p.Store == endings.OrLease, AndLease: p.Store == endings.AndLease}
		c.Redis.Addresses = []string{"in memory"}
		mgr := &Manager{Redis: &connect.Connection{Manager: p.Redis}}
		must.Succeed(p.T, mgr.build(c, p.Cluster, p.ManagerOptions(nil)))
		p.RunManager(mgr)
	}})
}
