package resourcelock_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9/logging"
	"go.uber.org/goleak"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

func TestMain(m *testing.M) {
	klog.SetLogger(logr.Discard())
	ctrl.SetLogger(logr.Discard())
	logging.Disable()
	if addr := os.Getenv(addrVariable); addr != "" {
		leaderProcess(addr)
	}
	_ = flag.Set("test.parallel", "6") // parallel tests mostly wait in real time; the command line overrides this
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("k8s.io/klog/v2.(*flushDaemon).run.func1"))
}

const (
	leaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
	retryPeriod   = 2 * time.Second // client-go adds up to 120% while it does not lead
)

type (
	servers = redisnodes.Servers
	network = redisnodes.Network
)

// expireLease sets the clocks of the servers forward. Unlike a deleted lease, the lease is free at once.
func expireLease(s servers) {
	for _, m := range s {
		m.FastForward(leaseDuration)
	}
}

// candidate is an unmodified LeaderElector with our lock. It records the calls of its callbacks.
type candidate struct {
	name    string
	lock    *resourcelock.Lock
	elector *leaderelection.LeaderElector
	done    chan struct{}
	stop    context.CancelFunc

	mu      sync.Mutex
	started []uint64 // epochs
	stopped int
	leaders []string
}

// option changes the configuration of a candidate.
type option func(*resourcelock.Config, *leaderelection.LeaderElectionConfig)

func newCandidate(t *testing.T, m *redlock.Manager, name string, opts ...option) *candidate {
	t.Helper()
	c := &candidate{name: name, done: make(chan struct{})}
	cfg := resourcelock.Config{Manager: m, Namespace: "ns", Name: "name", Identity: name, QuorumFencing: true}
	lec := leaderelection.LeaderElectionConfig{
		LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod,
		ReleaseOnCancel: true, Name: name,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				c.mu.Lock()
				c.started = append(c.started, c.lock.Epoch())
				c.mu.Unlock()
			},
			OnStoppedLeading: func() { c.mu.Lock(); c.stopped++; c.mu.Unlock() },
			OnNewLeader:      func(id string) { c.mu.Lock(); c.leaders = append(c.leaders, id); c.mu.Unlock() },
		},
	}
	for _, o := range opts {
		o(&cfg, &lec)
	}
	var err error
	if c.lock, err = resourcelock.New(cfg); err != nil {
		t.Fatal(err)
	}
	if ops, ok := lec.Lock.(*opsLock); ok {
		ops.Interface = c.lock
	}
	if lec.Lock == nil {
		lec.Lock = c.lock
	}
	if c.elector, err = leaderelection.NewLeaderElector(lec); err != nil {
		t.Fatal(err)
	}
	return c
}

// run runs the elector once, until stop or loss.
func (c *candidate) run(t *testing.T) *candidate { return c.runIn(t, context.Background()) }

func (c *candidate) runIn(t *testing.T, ctx context.Context) *candidate {
	ctx, stop := context.WithCancel(ctx)
	c.stop = stop
	c.done = make(chan struct{})
	go func() {
		defer close(c.done)
		c.elector.Run(ctx)
	}()
	t.Cleanup(func() { stop(); <-c.done })
	return c
}

func (c *candidate) ended() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

func (c *candidate) epochs() []uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]uint64(nil), c.started...)
}

func (c *candidate) stops() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stopped
}

// theLeader returns the leader, and fails the test unless there is exactly one.
func theLeader(t *testing.T, cs ...*candidate) *candidate {
	t.Helper()
	var leader *candidate
	for _, c := range cs {
		if !c.elector.IsLeader() {
			continue
		}
		if leader != nil {
			t.Fatalf("%s and %s lead", leader.name, c.name)
		}
		leader = c
	}
	if leader == nil {
		t.Fatal("nobody leads")
	}
	return leader
}

func fast(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.FastHandover = true }

func equal(a, b []uint64) bool { return fmt.Sprint(a) == fmt.Sprint(b) }

func get(t *testing.T, l rl.Interface) *rl.LeaderElectionRecord {
	t.Helper()
	r, _, err := l.Get(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r
}
