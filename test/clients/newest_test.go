//go:build newest

package clients

import (
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

func init() {
	odd["AutoPipeline"] = func(t *testing.T, addr string) redlock.Node {
		ap, err := newClient(t, addr, func(*redis.Options) {}).AutoPipeline()
		must.Succeed(t, err)
		t.Cleanup(func() { _ = ap.Close() })
		return ap
	}
}

func TestMultiDBClientIsRefused(t *testing.T) {
	t.Parallel()
	servers := redistest.StartN(t, 2)
	multi, err := redis.NewMultiDBClient(t.Context(), &redis.MultiDBOptions{Clients: []redis.MultiDBClientConfig{
		{Options: &redis.Options{Addr: servers[0].Addr()}},
		{Options: &redis.Options{Addr: servers[1].Addr()}},
	}})
	must.Succeed(t, err)
	closing(t, multi)
	blocking, err := multi.AutoPipeline()
	must.Succeed(t, err)
	async, err := multi.AsyncAutoPipeline()
	must.Succeed(t, err)

	for name, node := range map[string]redlock.Node{
		"itself":                   multi,
		"embedded":                 struct{ *redis.MultiDBClient }{multi},
		"embedded as an interface": &struct{ redis.UniversalClient }{multi},
		"AutoPipeline":             blocking,
		"AsyncAutoPipeline":        async,
		"AutoPipeline, embedded":   struct{ *redis.AutoPipeliner }{blocking},
	} {
		m, err := redlock.NewRedlock([]redlock.Node{servers[0].Client(), node, servers[1].Client()})
		if err == nil {
			_ = m.Close()
			t.Errorf("%s: it is accepted", name)
		} else if !strings.Contains(err.Error(), "nodes[1] is a MultiDBClient") || !strings.Contains(err.Error(), "give a client of one server") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
