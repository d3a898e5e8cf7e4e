package redlockelect

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// lead calls RunOrDie until the test ends, and returns the context of its term.
func (p *process) lead(t *testing.T, api *leaseserver.Server, name string) context.Context {
	began := make(chan context.Context, 1)
	config := configOf(durations{time.Minute, 40 * time.Second, time.Second / 2}, &leaseserver.Client{Server: api}, name, "a")
	config.Callbacks.OnStartedLeading = func(ctx context.Context) { began <- ctx }
	var call sync.WaitGroup
	call.Go(func() { p.elector.RunOrDie(klog.NewContext(t.Context(), p.logger()), config) })
	t.Cleanup(call.Wait)
	wait.For(t, "a term begins", func() bool { return len(began) > 0 })
	return <-began
}

func TestCallWithoutAnAddressIsThatOfClientGo(t *testing.T) {
	api := new(leaseserver.Server)
	_, hasEpoch := election.EpochFrom(new(process).lead(t, api, "name"))
	if annotations := api.Writes()[0].Lease.Annotations; hasEpoch || len(annotations) > 0 {
		t.Errorf("the term has an epoch: %t; the Lease has the annotations %v", hasEpoch, annotations)
	}
}

func TestTwoElectionsOfOneProcessLogTheLossOfRedis(t *testing.T) {
	t.Cleanup(func() { time.Sleep(time.Second) }) // go-redis looks only once a second whether a client is closed.
	redis, api, p := redistest.Start(t), new(leaseserver.Server), new(process)
	t.Setenv("REDLOCK_REDIS", redis.Addr())
	terms := map[string]context.Context{"one": p.lead(t, api, "one"), "two": p.lead(t, api, "two")}
	client := redis.Client()
	wait.For(t, "Redis has both terms", func() bool {
		return client.Exists(t.Context(), "{ns/one}:lease", "{ns/two}:lease").Val() == 2
	})
	redis.Kill()
	for name, ctx := range terms {
		wait.For(t, "the loss is logged", func() bool {
			return p.hasLogged(`Redis cannot be used; the leader stays while it has the Kubernetes Lease" "lease"="ns/` + name)
		})
		if _, hasEpoch := election.EpochFrom(ctx); !hasEpoch || ctx.Err() != nil {
			t.Errorf("%s has an epoch: %t; its context has the error %v", name, hasEpoch, ctx.Err())
		}
	}
}

func TestBadConfigurationIsRefusedWithItsName(t *testing.T) {
	type config = leaderelection.LeaderElectionConfig
	address := "--leader-elect-redis=" + redistest.Start(t).Addr()
	for want, row := range map[string]struct {
		args   string
		change func(*config)
	}{
		"--leader-elect-redis: ":                    {"--leader-elect-redis=ftp://u:secret@localhost", func(*config) {}},
		"--leader-elect-redis-max-api-outage is 1s": {address + " --leader-elect-redis-max-api-outage=1s", func(*config) {}},
		"Lock is a *resourcelock.MultiLock":         {address, func(c *config) { c.Lock = &rl.MultiLock{Primary: c.Lock} }},
		"LeaseLock.Client is nil":                   {address, func(c *config) { c.Lock.(*rl.LeaseLock).Client = nil }},
		"Coordinated is true":                       {address, func(c *config) { c.Coordinated = true }},
		"OnStoppedLeading callback must not be nil": {address, func(c *config) { c.Callbacks.OnStoppedLeading = nil }},
	} {
		t.Run(want, func(t *testing.T) {
			var leader Elector
			flags := flag.NewFlagSet("", flag.PanicOnError)
			leader.BindFlags(flags)
			_ = flags.Parse(strings.Fields(row.args))
			c := configOf(usual, new(leaseserver.Client), "name", "a")
			row.change(&c)
			if _, err := leader.NewLeaderElector(c); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the error is %v", err)
			}
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) || strings.Contains(got, "secret") {
					t.Errorf("the panic is %q", got)
				}
			}()
			leader.RunOrDie(t.Context(), c)
		})
	}
}

func TestAddressOfAClientsetKeepsThePathOfAProxy(t *testing.T) {
	const address = "https://proxy.example/clusters/one"
	server, _ := endpointOf(v1.NewForConfigOrDie(&rest.Config{Host: address, Timeout: time.Second}))
	if server == nil || strings.TrimSuffix(server.String(), "/") != address {
		t.Errorf("the address is %v", server)
	}
}

func TestFlagsMayBeBoundToTwoSets(t *testing.T) {
	var e Elector
	var first, second flag.FlagSet
	e.BindFlags(&first)
	e.BindFlags(&second)
	must.Succeed(t, first.Parse([]string{"--leader-elect-redis-proof-of-death=false"}))
	if s, err := e.readSettings(); err != nil || !s.noProofOfDeath {
		t.Errorf("the flag of the first set is ignored: %v", err)
	}
}
