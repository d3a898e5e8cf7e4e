//go:build long

package monitoring

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/redis/go-redis/v9"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/leadermetrics"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/redlock/redlockprom"
	"github.com/ndyakov/go-redlock/resourcelock"
	"github.com/ndyakov/go-redlock/shards"
)

// world is a Redis and several instances of a program that uses it.
type world struct {
	redis     *redistest.Server
	instances []*instance
}

// instance is like one process: a candidate, leases, and metrics to scrape.
type instance struct {
	registry *prometheus.Registry
	scraped  *httptest.Server
	manager  *redlock.Manager
	hasty    *redlock.Manager // for a lease that misses renewals: it waits only 100 ms for an answer
	elector  *election.Elector
}

// newWorld starts two instances, and waits until one leads.
func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{redis: redistest.Start(t)}
	for range 2 {
		w.instances = append(w.instances, newInstance(t, w.redis.Addr()))
	}
	wait.For(t, "one leads", func() bool { return w.leader() != nil })
	return w
}

func newInstance(t *testing.T, addr string) *instance {
	t.Helper()
	i := &instance{registry: prometheus.NewRegistry()}
	leases := redlockprom.New(redlockprom.Config{
		Name: func(key string) string { kind, _, _ := strings.Cut(key, ":"); return kind },
	})
	released := leadermetrics.NewReleasedEpoch("monitoring/manager") // only a manager of redlockctrl has it
	released.Set(1)
	i.registry.MustRegister(leases, released)
	rdb := redis.NewClient(&redis.Options{Addr: addr})
	t.Cleanup(func() { _ = rdb.Close() })
	manager := func(operationTimeout time.Duration) *redlock.Manager {
		m, err := redlock.NewSingle(rdb, redlock.Config{Observer: leases, OperationTimeout: operationTimeout})
		must.Succeed(t, err)
		t.Cleanup(func() { must.Succeed(t, m.Close()) })
		return m
	}
	i.manager, i.hasty = manager(5*time.Second), manager(100*time.Millisecond)
	unobserved, err := redlock.NewSingle(rdb) // more series would not be scraped in time
	must.Succeed(t, err)
	t.Cleanup(func() { _ = unobserved.Close() })
	i.registry.MustRegister(storeMetrics(t, unobserved))
	i.elector, err = election.New(election.Config{
		Manager: i.manager, Namespace: "monitoring", Name: "test", Registerer: i.registry, ReleaseOnCancel: true,
		LeaseDuration: 5 * time.Second, RenewDeadline: 4 * time.Second, RetryPeriod: 100 * time.Millisecond,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { <-ctx.Done() },
			OnStoppedLeading: func() {},
		},
	})
	must.Succeed(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := i.elector.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	running.Go(func() {
		work := func(context.Context, int) error { return nil }
		if err := shards.Run(ctx, shards.Config{Manager: unobserved, Name: "group", Shards: 2, Registerer: i.registry, Work: work}); err != nil {
			t.Error(err)
		}
	})
	jobs, err := cronjob.New(cronjob.Config{Manager: unobserved, Registerer: i.registry},
		cronjob.Job{Name: "job", Schedule: cronjob.Every(time.Second), Run: func(context.Context, time.Time, uint64) error { return nil }})
	must.Succeed(t, err)
	running.Go(func() { _ = jobs.Run(ctx) })
	t.Cleanup(running.Wait)
	t.Cleanup(cancel)
	// A scrape goes on after Prometheus has given it up. On a busy machine such scrapes would pile up, and starve all later ones.
	cheaply := promhttp.HandlerOpts{DisableCompression: true, MaxRequestsInFlight: 1}
	i.scraped = httptest.NewServer(promhttp.HandlerFor(i.registry, cheaply))
	t.Cleanup(i.scraped.Close)
	return i
}

// storeMetrics returns the gauges that only a lock with OrLease has. The lock never runs: that needs an API server.
func storeMetrics(t *testing.T, m *redlock.Manager) prometheus.Collector {
	t.Helper()
	lock, err := resourcelock.New(resourcelock.Config{
		Manager: m, Namespace: "monitoring", Name: "idle", OrLease: &resourcelock.Lease{Client: coordinationv1client.New(nil)},
	})
	must.Succeed(t, err)
	return prometheus.CollectorFunc(func(stores chan<- prometheus.Metric) {
		all := make(chan prometheus.Metric, 100)
		lock.Collector().Collect(all)
		close(all)
		for metric := range all {
			name := metric.Desc().String()
			if strings.Contains(name, "store_missing") || strings.Contains(name, "follower_lacks_redis") { // The others would say that nobody leads.
				stores <- metric
			}
		}
	})
}

// metrics returns the names of all metrics.
func (w *world) metrics(t *testing.T) (names []string) {
	t.Helper()
	lock := w.instances[0].manager.NewLock("any")
	must.Succeed(t, lock.TryLock(t.Context()))
	must.Succeed(t, lock.Unlock(t.Context()))
	wait.For(t, "the lease is counted", func() bool {
		families, err := w.instances[0].registry.Gather()
		must.Succeed(t, err)
		names = nil
		leases := false
		for _, f := range families {
			names = append(names, f.GetName())
			leases = leases || f.GetName() == "redlock_lease_held"
		}
		return leases
	})
	return names
}

func (w *world) leader() *election.Elector {
	for _, i := range w.instances {
		if i.elector.IsLeader() {
			return i.elector
		}
	}
	return nil
}

// happens causes every event that has a metric. It leaves a lease that is held until the test ends.
func (w *world) happens(t *testing.T) {
	t.Helper()
	ctx := t.Context()
	must.Succeed(t, w.leader().StepDown(ctx))
	wait.For(t, "another leads", func() bool { return w.leader() != nil })
	must.Succeed(t, w.redis.Client().Del(ctx, "{monitoring/test}:lease").Err())

	ours, theirs := w.instances[0].manager.NewLock("orders:1"), w.instances[1].manager.NewLock("orders:1")
	must.Succeed(t, ours.TryLock(ctx))
	if err := theirs.TryLock(ctx); !errors.Is(err, redlock.ErrNotAcquired) {
		t.Fatalf("a lease that is held: %v", err)
	}
	waited := make(chan error)
	go func() { waited <- theirs.Lock(ctx) }()
	time.Sleep(300 * time.Millisecond)
	must.Succeed(t, ours.Extend(ctx, time.Minute))
	must.Succeed(t, ours.Unlock(ctx))
	must.Succeed(t, <-waited)
	must.Succeed(t, w.redis.Client().Del(ctx, "orders:1").Err())
	if err := theirs.Extend(ctx, time.Minute); !errors.Is(err, redlock.ErrLockLost) {
		t.Fatalf("a lease that is gone: %v", err)
	}

	renewed := w.instances[0].hasty.NewLock("orders:"+rand.Text(), redlock.WithAutoRenew(50*time.Millisecond))
	must.Succeed(t, renewed.Lock(ctx))
	w.redis.Stop() // shorter than RenewDeadline
	time.Sleep(400 * time.Millisecond)
	w.redis.Continue()
	t.Cleanup(func() { _ = renewed.Unlock(context.Background()) })
	wait.For(t, "one leads", func() bool { return w.leader() != nil })
}

// stall freezes Redis for longer than the alerts allow a renewal. Meanwhile an acquisition fails, and a lease waits for its renewal.
func (w *world) stall(t *testing.T) {
	t.Helper()
	wait.For(t, "one leads", func() bool { return w.leader() != nil })
	i := w.instances[0]
	renewed := i.manager.NewLock("orders:"+rand.Text(), redlock.WithAutoRenew(50*time.Millisecond))
	must.Succeed(t, renewed.Lock(t.Context()))
	t.Cleanup(func() { _ = renewed.Unlock(context.Background()) })

	w.redis.Stop()
	defer w.redis.Continue()
	if err := i.hasty.NewLock("orders:" + rand.Text()).TryLock(t.Context()); err == nil {
		t.Fatal("a frozen Redis has granted a lease")
	}
	time.Sleep(3 * time.Second)
}
