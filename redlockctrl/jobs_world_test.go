package redlockctrl

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/redlock"
)

// jobWorld has managers with one job, in virtual time and at default durations.
type jobWorld struct {
	t       *testing.T
	redis   *miniredis.Miniredis
	api     *leaseserver.Server
	job     cronjob.Job
	runTime time.Duration

	mu   sync.Mutex
	runs []jobRun
}

type jobRun struct {
	by   *jobPod
	late time.Duration
}

func newJobWorld(t *testing.T, every time.Duration) *jobWorld {
	server, _ := bubble.Redis(t)
	memredis.GiveID(server)
	t.Cleanup(func() { time.Sleep(time.Minute) }) // After a loss, a manager stops later than Start returns.
	return &jobWorld{t: t, redis: server, api: new(leaseserver.Server), job: cronjob.Job{Name: "job", Schedule: cronjob.Every(every)}}
}

func (w *jobWorld) runsOf(p *jobPod) []jobRun {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.runs), func(r jobRun) bool { return r.by != p })
}

// apiFault is what happens to the requests of a Pod.
type apiFault = int32

const (
	apiWorks apiFault = iota
	apiRefuses
	apiHangs
	apiRefusesWrites
	apiHangsForPods
	apiHangsForEvents
)

type jobPod struct {
	Manager
	jobs   *cronjob.Scheduler
	api    *leaseserver.Client
	link   *bubble.Link // to Redis
	logger logr.Logger
	fault  atomic.Int32
	stop   func() // It returns when Start has.

	running sync.WaitGroup
	result  error // It is set when running is done.
}

// start starts a Pod, and returns a second later.
func (w *jobWorld) start(c Config, changes ...func(*jobPod)) *jobPod {
	w.t.Helper()
	p := &jobPod{api: &leaseserver.Client{Server: w.api}, logger: options().Logger}
	for _, change := range changes {
		change(p)
	}
	p.link = bubble.NewLink(w.redis)
	leases, err := redlock.NewSingle(p.link.Client(w.t))
	if err != nil {
		w.t.Fatal(err)
	}
	p.Redis, c.Redis.Addresses = &connect.Connection{Manager: leases}, []string{"in memory"}
	cluster := &rest.Config{Host: "http://api.invalid", Transport: p, ContentConfig: rest.ContentConfig{ContentType: "application/json"}}
	o := options()
	o.LeaderElectionReleaseOnCancel, o.Logger = true, p.logger
	if err := p.build(c, cluster, o); err != nil {
		w.t.Fatal(err)
	}
	job := w.job
	job.Run = func(ctx context.Context, tick time.Time, _ uint64) error { return w.run(ctx, p, tick) }
	if p.jobs, err = p.AddJobs(cronjob.Config{Registerer: prometheus.NewRegistry()}, job); err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	p.running.Go(func() { p.result = p.Start(ctx) })
	p.stop = func() {
		cancel()
		p.running.Wait()
	}
	w.t.Cleanup(p.stop)
	time.Sleep(time.Second)
	return p
}

func (w *jobWorld) run(ctx context.Context, p *jobPod, tick time.Time) error {
	w.mu.Lock()
	w.runs = append(w.runs, jobRun{p, time.Since(tick)})
	w.mu.Unlock()
	select {
	case <-time.After(w.runTime):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// RoundTrip is the Pod's link to its API server.
func (p *jobPod) RoundTrip(r *http.Request) (*http.Response, error) {
	switch fault := p.fault.Load(); {
	case fault == apiRefuses || fault == apiRefusesWrites && r.Method != http.MethodGet:
		return nil, errors.New("no route to host")
	case fault == apiHangs,
		fault == apiHangsForPods && strings.Contains(r.URL.Path, "/pods"),
		fault == apiHangsForEvents && strings.Contains(r.URL.Path, "/events"):
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return p.api.RoundTrip(r)
}
