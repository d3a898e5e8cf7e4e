package redlockelect

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"go.uber.org/goleak"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/redislog"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/kubelet"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestMain(m *testing.M) {
	klog.SetLogger(logr.Discard())
	redislog.SendTo(logr.Discard(), true)
	goleak.VerifyTestMain(m)
}

type durations struct{ lease, renew, retry time.Duration }

var (
	usual     = durations{15 * time.Second, 10 * time.Second, 2 * time.Second}
	slow      = durations{60 * time.Second, 40 * time.Second, 15 * time.Second}
	openShift = durations{137 * time.Second, 107 * time.Second, 26 * time.Second}
)

func (d durations) margin() time.Duration { return d.lease - d.renew }

// world is an API server and a Redis in virtual time.
type world struct {
	t *testing.T
	durations
	api   leaseserver.Server
	redis *miniredis.Miniredis

	// isStock makes the next processes run client-go's elector.
	isStock bool
	starts  int
	terms   chan term
}

// term is a call of OnStartedLeading.
type term struct {
	by    *process
	ctx   context.Context
	epoch uint64
}

func inWorld(t *testing.T, d durations, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // go-redis looks only once a second whether a client is closed.
		w := &world{t: t, durations: d, terms: make(chan term, 10)}
		w.redis, _ = bubble.Redis(t)
		memredis.GiveID(w.redis)
		test(w)
	})
}

// besideLease returns our result, and the mean of client-go's, whose followers poll at random.
func besideLease[T time.Duration | float64](t *testing.T, d durations, measure func(*world) T) (ours, lease T) {
	const runs = 30
	inWorld(t, d, func(w *world) { ours = measure(w) })
	for range runs {
		inWorld(t, d, func(w *world) {
			w.isStock = true
			lease += measure(w) / runs
		})
	}
	t.Logf("with Redis: %v; with a Lease: %v", ours, lease)
	return ours, lease
}

// process is one start of the container of a Pod. Its identity is the Pod's name.
type process struct {
	elector  Elector
	config   leaderelection.LeaderElectionConfig
	runOrDie func(context.Context, leaderelection.LeaderElectionConfig)
	loops    bool
	cancel   context.CancelFunc
	exited   chan struct{}

	manager  *redlock.Manager
	toRedis  *bubble.Link
	lacksAPI atomic.Bool
	requests atomic.Int64

	mu  sync.Mutex
	log strings.Builder
}

func releases(p *process) { p.config.ReleaseOnCancel = true }

func loops(p *process) { p.loops, p.config.Callbacks.OnStoppedLeading = true, func() {} }

// newProcess returns a process that works until its context ends, and exits in OnStoppedLeading.
func (w *world) newProcess(pod rune, changes ...func(*process)) *process {
	p := &process{toRedis: bubble.NewLink(w.redis), runOrDie: leaderelection.RunOrDie}
	p.config = configOf(w.durations, &leaseserver.Client{Server: &w.api, Fate: p.fate}, "name", string(pod))
	p.config.Callbacks.OnStoppedLeading = p.kill
	p.config.Callbacks.OnStartedLeading = func(ctx context.Context) {
		epoch, _ := election.EpochFrom(ctx)
		w.terms <- term{p, ctx, epoch}
		<-ctx.Done()
	}
	for _, change := range changes {
		change(p)
	}
	return p
}

// start starts a new process that calls RunOrDie.
func (w *world) start(pod rune, changes ...func(*process)) *process {
	p := w.newProcess(pod, changes...)
	if !w.isStock {
		w.connect(p, pod)
	}
	w.run(p, func(ctx context.Context) {
		p.runOrDie(ctx, p.config)
		for p.loops && ctx.Err() == nil {
			p.runOrDie(ctx, p.config)
		}
	})
	return p
}

// run runs the main function of p.
func (w *world) run(p *process, main func(context.Context)) {
	ctx, cancel := context.WithCancel(w.t.Context())
	exited := make(chan struct{})
	p.cancel, p.exited = cancel, exited
	go func() {
		defer close(exited)
		main(ctx)
	}()
	w.t.Cleanup(func() { <-exited })
}

// connect gives p an Elector with a connection in virtual time.
func (w *world) connect(p *process, pod rune) {
	s := defaults()
	s.redis.Addresses, s.redis.Manager.Logger = []string{"in-memory"}, p.logger()
	var err error
	if p.manager, err = redlock.NewWithConfig(s.redis.Manager, p.toRedis.Client(w.t)); err != nil {
		w.t.Fatal(err)
	}
	w.starts++
	w.t.Cleanup(kubelet.Start(p.manager, int(pod), w.starts))
	w.t.Cleanup(func() { _ = p.manager.Close() })
	p.elector.flags = &s
	p.elector.redis.redis, p.elector.redis.users = &connect.Connection{Manager: p.manager}, 1
	p.runOrDie = func(ctx context.Context, config leaderelection.LeaderElectionConfig) {
		p.elector.RunOrDie(klog.NewContext(ctx, p.logger()), config)
	}
}

func configOf(d durations, client *leaseserver.Client, name, identity string) leaderelection.LeaderElectionConfig {
	return leaderelection.LeaderElectionConfig{
		Lock: &rl.LeaseLock{
			LeaseMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}, Client: client, LockConfig: rl.ResourceLockConfig{Identity: identity},
		},
		LeaseDuration: d.lease, RenewDeadline: d.renew, RetryPeriod: d.retry,
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}},
	}
}

func (p *process) fate(leaseserver.Request) leaseserver.Fate {
	p.requests.Add(1)
	if p.lacksAPI.Load() {
		return leaseserver.Fate{Refusal: errors.New("connection refused")}
	}
	return leaseserver.Fate{AnswerDelay: 2 * time.Millisecond}
}

func (p *process) kill() {
	p.lacksAPI.Store(true)
	p.toRedis.Cut()
	p.cancel()
}

func (p *process) logger() logr.Logger {
	return funcr.New(func(_, line string) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.log.WriteString(line + "\n")
	}, funcr.Options{})
}

func (p *process) hasLogged(text string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Contains(p.log.String(), text)
}

// nextTerm waits for a term, and returns how long that took.
func (w *world) nextTerm() (term, time.Duration) {
	w.t.Helper()
	begin := time.Now()
	select {
	case next := <-w.terms:
		return next, time.Since(begin)
	case <-time.After(10 * w.lease):
		w.t.Fatal("nobody leads")
		return term{}, 0
	}
}

// startLeader returns the term of Pod a, when that has both stores.
func (w *world) startLeader(changes ...func(*process)) term {
	w.start('a', changes...)
	first, _ := w.nextTerm()
	time.Sleep(2*w.lease + w.retry/3)
	return first
}

// takeover returns the time until the term after last begins.
func (w *world) takeover(last term) time.Duration {
	w.t.Helper()
	next, took := w.nextTerm()
	if last.ctx.Err() == nil || !w.isStock && next.epoch <= last.epoch {
		w.t.Errorf("epoch %d follows epoch %d, whose context has the error %v", next.epoch, last.epoch, last.ctx.Err())
	}
	return took
}
