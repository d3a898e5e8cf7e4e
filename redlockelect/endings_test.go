//go:build long || !race

package redlockelect

import (
	"testing"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/endings"
)

func TestEndingsGiveOneLeader(t *testing.T) {
	endings.Run(t, endings.Entrance{Stores: []endings.Store{endings.OrLease}, SeesCallbacks: true, Main: func(p *endings.Process) {
		s := defaults()
		s.redis.Addresses = []string{"in-memory"}
		elector := Elector{flags: &s}
		elector.redis.redis, elector.redis.users = &connect.Connection{Manager: p.Redis}, 1
		elector.RunOrDie(p.Signal, p.ElectorConfig(p.LeaseLock()))
		p.AwaitWork()
	}})
}
