package redlockctrl

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"go.uber.org/goleak"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// test/envtest has the tests with an API server: of an operator that adopts this package, and of the migration.

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var noCluster = &rest.Config{Host: "http://127.0.0.1:1", Dial: func(context.Context, string, string) (net.Conn, error) {
	return nil, errors.New("there is no cluster")
}}

func options() manager.Options {
	return manager.Options{LeaderElectionID: "id", LeaderElectionNamespace: "ns", Metrics: server.Options{BindAddress: "0"}, Logger: funcr.New(func(_, _ string) {}, funcr.Options{})}
}

func TestWorkHasAnEpochOnRedlockAndEndsWithTheLease(t *testing.T) {
	servers := redistest.StartN(t, 3)
	t.Setenv("REDLOCK_REDIS", servers[0].Addr()+","+servers[1].Addr()+","+servers[2].Addr())
	type key struct{}
	o := options()
	o.BaseContext = func() context.Context { return context.WithValue(context.Background(), key{}, "kept") }
	mgr, err := Config{Durable: true, Name: "eu"}.NewManager(noCluster, o)
	if err != nil {
		t.Fatal(err)
	}
	seen := make(chan string, 1)
	err = mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		epoch, _ := election.EpochFrom(ctx)
		gauge := 0.0
		families, _ := metrics.Registry.Gather()
		for _, f := range families {
			if f.GetName() == "redlock_leader_election_master_status" {
				gauge = f.Metric[0].Gauge.GetValue()
			}
		}
		for _, s := range servers {
			s.Client().Del(ctx, "{ns/eu}:lease")
		}
		<-ctx.Done()
		seen <- fmt.Sprintln(epoch > 0, gauge, ctx.Value(key{}), errors.Is(context.Cause(ctx), redlock.ErrLockLost))
		return nil
	}))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	if err := mgr.Start(ctx); !errors.Is(err, redlock.ErrLockLost) {
		t.Fatalf("Start returns %v", err)
	}
	if got := <-seen; got != "true 1 kept true\n" {
		t.Errorf("epoch, gauge, value and loss: %s", got)
	}
}

func TestReplicaIsNotReadyOnARedisThatWouldRefuseTheLease(t *testing.T) {
	s := redistest.Start(t)
	m, err := redlock.NewSingle(s.Client(), redlock.Config{OperationTimeout: redistest.OperationTimeout})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	r := &readiness{lock: &kubelock.Config{Config: candidate.Config{Manager: m, Name: "id"}, LeaseDuration: time.Minute}}
	lock, err := kubelock.New(*r.lock)
	if err != nil {
		t.Fatal(err)
	}
	r.probeStores = lock.Probe
	if err := r.probe(t.Context()); err != nil || s.Client().DBSize(t.Context()).Val() != 0 {
		t.Errorf("the probe fails, or leaves a key: %v", err)
	}
	s.Client().Set(t.Context(), "{/id}:lease", "another's", 0)
	s.Client().ConfigSet(t.Context(), "maxmemory", "1")
	if err := r.probe(t.Context()); err == nil || !strings.Contains(err.Error(), "OOM") {
		t.Errorf("on a full Redis: %v", err)
	}
}

func TestBadSettingsAreNamed(t *testing.T) {
	for want, change := range map[string]func(*Config, *manager.Options){
		"LeaderElectionID": func(_ *Config, o *manager.Options) { o.LeaderElectionID = "" },
		"AndLease":         func(c *Config, _ *manager.Options) { c.AndLease, c.Redis.Addresses = true, nil },
		"flag for OrLease": func(c *Config, _ *manager.Options) {
			flags := flag.NewFlagSet("", flag.PanicOnError)
			c.Redis.Addresses = nil
			c.BindFlags(flags)
			_ = flags.Parse([]string{"--leader-elect-redis-or-lease"})
		},
		"MaxAPIOutage is 1s": func(c *Config, _ *manager.Options) { c.MaxAPIOutage = time.Second },
		"are both set":       func(c *Config, _ *manager.Options) { c.OrLease, c.AndLease = true, true },
		"no address in it":   func(c *Config, _ *manager.Options) { c.Redis.Addresses = []string{""} },
		`Name is "{"`:        func(c *Config, _ *manager.Options) { c.Name = "{" },
	} {
		c, o := Config{Redis: connect.Config{Addresses: []string{"127.0.0.1:1"}}}, options()
		change(&c, &o)
		if _, err := c.NewManager(noCluster, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestEmptyAddressIsNoneOnlyBesideALease(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", "")
	if m, err := (Config{OrLease: true}).NewManager(noCluster, options()); err != nil || m.Redis != nil {
		t.Errorf("with OrLease the error is %v, or the manager has a connection", err)
	}
	if _, err := (Config{}).NewManager(noCluster, options()); err == nil || !strings.Contains(err.Error(), `REDLOCK_REDIS is ""`) {
		t.Errorf("with Redis alone the error is %v", err)
	}
}
