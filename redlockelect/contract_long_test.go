//go:build long || !race

package redlockelect

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"k8s.io/client-go/kubernetes/fake"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestFakeClientsetLeadsWithAnAddress(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", miniredis.RunT(t).Addr())
	config := configOf(durations{3 * time.Second, 2 * time.Second, time.Second / 10}, nil, "name", "a")
	config.Lock.(*rl.LeaseLock).Client = fake.NewClientset().CoordinationV1()
	ctx, cancel := context.WithCancel(t.Context())
	config.Callbacks.OnStartedLeading = func(term context.Context) {
		defer cancel()
		time.Sleep(config.LeaseDuration)
		if _, hasEpoch := election.EpochFrom(term); !hasEpoch || term.Err() != nil {
			t.Errorf("the term has an epoch: %t; it has ended with %v", hasEpoch, context.Cause(term))
		}
	}
	new(Elector).RunOrDie(ctx, config)
	<-ctx.Done()
}

func TestElectionsOfAnElectorShareItsConnections(t *testing.T) {
	redis, api, p := redistest.Start(t), new(leaseserver.Server), new(process)
	t.Setenv("REDLOCK_REDIS", redis.Addr())
	admin := redis.Client()
	connections := func() int { return strings.Count(admin.ClientList(context.Background()).Val(), "\n") - 1 }
	t.Cleanup(func() { wait.For(t, "the last election has closed them", func() bool { return connections() == 0 }) })
	for i := range 30 {
		p.lead(t, api, fmt.Sprint("lease-", i))
	}
	if n := connections(); n == 0 || n > 10 {
		t.Errorf("30 elections have %d connections", n)
	}
}
