package kubelock_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"github.com/redis/go-redis/v9/logging"
	"go.uber.org/goleak"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
)

func TestMain(m *testing.M) {
	klog.SetLogger(logr.Discard())
	logging.Disable()
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("k8s.io/klog/v2.(*flushDaemon).run.func1"))
}

const (
	leaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
	retryPeriod   = 2 * time.Second
)

// cluster is an API server, with the Redis that its candidates use.
type cluster struct {
	t     *testing.T
	api   *leaseserver.Server
	redis redisnodes.Servers
}

func newCluster(t *testing.T, redis redisnodes.Servers) cluster {
	return cluster{t, new(leaseserver.Server), redis}
}

func inCluster(t *testing.T, f func(*testing.T, cluster)) {
	redisnodes.InBoth(t, func(t *testing.T, s redisnodes.Servers) { f(t, newCluster(t, s.WithID("e1"))) })
}

var errRefused = errors.New("refused")

func refuseAll(leaseserver.Request) leaseserver.Fate { return leaseserver.Fate{Refusal: errRefused} }

// pod runs client-go's elector once, in the context of its Lock. It has its own links to both stores.
type pod struct {
	name    string
	lock    *kubelock.Lock
	work    context.Context
	toRedis redisnodes.Network
	stop    context.CancelFunc
	done    chan struct{} // The channel is closed when the elector has returned.

	mu   sync.Mutex
	fate func(leaseserver.Request) leaseserver.Fate
	log  []string

	electorErrors []string
}

// option changes the configuration of a pod.
type option func(*kubelock.Config, *leaderelection.LeaderElectionConfig)

// start starts a pod with OrLease, and returns a second later.
func (c cluster) start(name string, opts ...option) *pod {
	c.t.Helper()
	p, elector := c.newPod(name, opts...)
	p.run(c.t, elector)
	time.Sleep(time.Second)
	synctest.Wait() // The first renewal ends at this very moment.
	return p
}

func (c cluster) newPod(name string, opts ...option) (*pod, leaderelection.LeaderElectionConfig) {
	c.t.Helper()
	m, toRedis := c.redis.Remote(c.t)
	p := &pod{name: name, toRedis: toRedis, done: make(chan struct{})}
	cfg := kubelock.Config{
		Config: candidate.Config{
			Manager: m, Namespace: "ns", Name: "name", Identity: name, QuorumFencing: true,
			Logger: funcr.New(p.noteLine, funcr.Options{}),
		},
		OrLease:      &kubelock.Lease{Client: &leaseserver.Client{Server: c.api, Fate: p.fateOf}},
		FastHandover: true,
	}
	elector := leaderelection.LeaderElectionConfig{
		LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod, ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}},
	}
	for _, change := range opts {
		change(&cfg, &elector)
	}
	lock, err := kubelock.New(cfg)
	must.Succeed(c.t, err)
	p.lock, elector.Lock = lock, lock
	return p, elector
}

// run starts the elector. Its work stops at once, so the lease is released as soon as the elector has stepped down.
func (p *pod) run(t *testing.T, elector leaderelection.LeaderElectionConfig) {
	work, cancel := p.lock.Context(logr.NewContext(context.Background(), funcr.New(p.noteElectorLine, funcr.Options{})))
	ctx, stop := context.WithCancel(work)
	p.work, p.stop = work, stop
	go func() {
		defer close(p.done)
		leaderelection.RunOrDie(ctx, elector)
		if errors.Is(context.Cause(work), candidate.ErrSteppedDown) {
			p.lock.RecordWorkStopped()
		}
	}()
	t.Cleanup(func() {
		stop()
		<-p.done
		cancel()
	})
}

func (p *pod) fateOf(r leaseserver.Request) leaseserver.Fate {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fate == nil {
		return leaseserver.Fate{}
	}
	return p.fate(r)
}

func (p *pod) setFate(fate func(leaseserver.Request) leaseserver.Fate) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fate = fate
}

func (p *pod) noteLine(_, line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log = append(p.log, line)
}

// noteElectorLine keeps the errors of client-go's elector apart from the lines of the Lock.
func (p *pod) noteElectorLine(_, line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if strings.Contains(line, `"error"=`) {
		p.electorErrors = append(p.electorErrors, line)
	}
}

func (p *pod) linesWith(text string) (lines []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, line := range p.log {
		if strings.Contains(line, text) {
			lines = append(lines, line)
		}
	}
	return lines
}

func (p *pod) leads() bool {
	term := candidate.From(p.work)
	return term.Lease != nil && term.Held() && p.work.Err() == nil
}

func (c cluster) lease() *coordinationv1.Lease {
	c.t.Helper()
	lease, err := (&leaseserver.Client{Server: c.api}).Leases("ns").Get(c.t.Context(), "name", metav1.GetOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
	return lease
}

// store creates the Lease, or replaces it.
func (c cluster) store(lease *coordinationv1.Lease) {
	c.t.Helper()
	lease.Name = "name"
	if _, err := (&leaseserver.Client{Server: c.api}).Leases("ns").Update(c.t.Context(), lease, metav1.UpdateOptions{}); err != nil {
		c.t.Fatal(err)
	}
}

func (c cluster) statedDuration() time.Duration {
	return time.Duration(*c.lease().Spec.LeaseDurationSeconds) * time.Second
}
