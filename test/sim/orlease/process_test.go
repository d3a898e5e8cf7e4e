package orlease

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// process runs one LeaderElector, and exits when that returns, as an operator does. The world's mutex guards its life.
type process struct {
	*life
	w      *world
	cancel context.CancelFunc
	gone   chan struct{} // closed when it has exited or was killed. Its goroutines may still run, but reach no server
	exit   func()        // closes gone, once
	away   time.Duration // from then until the next process of the Pod
}

func (w *world) start(index, count int) *process {
	p := &process{w: w, gone: make(chan struct{}), away: w.plan.restartDelay, life: &life{
		pod: w.plan.pods[index], index: index, count: count, name: fmt.Sprintf("pod_%d.%d", index, count),
		runs: span{w.now(), never}, works: span{never, never},
	}}
	p.exit = sync.OnceFunc(p.vanish)
	ctx, cancel := context.WithCancel(logr.NewContext(context.Background(), p.logger()))
	p.cancel = cancel
	w.locked(func() { w.processes[index], w.lives = p, append(w.lives, p.life) })
	w.note("%s starts", p.name)
	w.running.Go(func() {
		defer cancel()
		defer p.exit()
		if p.stock {
			p.runStock(ctx)
		} else if err := p.runOurs(ctx); err != nil {
			w.t.Errorf("%s cannot start: %v", p.name, err)
		}
	})
	return p
}

func (p *process) runStock(ctx context.Context) {
	p.elect(ctx, &rl.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Namespace: namespace, Name: electionName},
		Client:     p.apiClient(renewDeadline / 2), // as controller-runtime sets it
		LockConfig: rl.ResourceLockConfig{Identity: p.name},
	})
}

func (p *process) runOurs(ctx context.Context) error {
	var nodes []redlock.Node
	for node := range p.w.redis {
		client := p.redisClient(node)
		defer client.Close()
		nodes = append(nodes, client)
	}
	manager, err := redlock.NewWithConfig(redlock.Config{
		Volatile: p.w.plan.volatile, AddressTTL: p.w.plan.addressTTL, Logger: p.logger(),
	}, nodes...)
	if err != nil {
		return err
	}
	defer manager.Close()
	cfg := resourcelock.Config{
		Manager: manager, Namespace: namespace, Name: electionName, Identity: p.name,
		FastHandover: true, QuorumFencing: true, Priority: p.priority, Logger: p.logger(),
	}
	cfg.LeaseDuration, _, cfg.RetryPeriod = p.w.plan.durations()
	if p.w.plan.checksAPI {
		var stopInformer func()
		cfg.CanWork, stopInformer = p.apiCheck()
		defer stopInformer()
	}
	switch lease := (&resourcelock.Lease{Client: p.apiClient(0)}); p.w.plan.stores {
	case orLease:
		cfg.OrLease, cfg.MaxAPIOutage = lease, grace
	case andLease:
		cfg.AndLease = lease
	}
	if p.hasProof {
		defer enterContainer(p, &cfg)()
	}
	lock, err := resourcelock.New(cfg)
	if err != nil {
		return err
	}
	ctx, cancel := lock.Context(ctx)
	defer cancel()
	if p.w.plan.bare {
		p.elect(ctx, lock)
	} else {
		p.elect(ctx, (*kubelock.Lock)(lock).Campaign(nil))
	}
	return nil
}

// enterContainer gives a process a proof of death. crash_test.go sets it.
var enterContainer = func(*process, *resourcelock.Config) (leave func()) { return func() {} }

func (p *process) elect(ctx context.Context, lock rl.Interface) {
	lease, renew, retry := p.w.plan.durations()
	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: lease, RenewDeadline: renew, RetryPeriod: retry,
		ReleaseOnCancel: p.w.plan.release,
		Callbacks:       leaderelection.LeaderCallbacks{OnStartedLeading: p.work, OnStoppedLeading: func() {}},
	})
}

// work lasts exactly as long as its context.
func (p *process) work(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	epoch, _ := election.EpochFrom(ctx)
	p.w.locked(func() {
		p.works.from, p.epoch = p.w.now(), epoch
		p.w.terms = append(p.w.terms, p.life)
	})
	p.w.note("%s WORKS, epoch %d", p.name, epoch)
	if p.diesAfter > 0 {
		defer time.AfterFunc(p.diesAfter, func() { p.signal(kill, second/2) }).Stop()
	}
	<-ctx.Done()
	p.w.locked(func() { p.works.to, p.cause = p.w.now(), context.Cause(ctx) })
	p.w.note("%s STOPS: %v", p.name, context.Cause(ctx))
}

// signal sends SIGTERM, or kills the process. The Pod starts the next one after it has been away for that long.
func (p *process) signal(k kind, away time.Duration) {
	if p.isDead() {
		return
	}
	p.w.locked(func() { p.endedBy, p.away, p.runs.to = k, away, min(p.runs.to, p.w.now()) })
	if k == kill {
		p.exit()
	}
	p.cancel()
}

// vanish cuts the process off from all servers.
func (p *process) vanish() {
	p.w.locked(func() { p.runs.to = min(p.runs.to, p.w.now()) })
	p.w.note("%s is gone", p.name)
	close(p.gone)
	for _, n := range p.w.redis {
		n.disconnect(p.index)
	}
}

func (p *process) isDead() bool {
	select {
	case <-p.gone:
		return true
	default:
		return false
	}
}

func (p *process) timeAway() time.Duration {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return p.away
}

// logger adds logs to the timeline, if that is verbose. It is always enabled: the library sends some commands only for its logs, and
// a replay must send the same ones.
func (p *process) logger() logr.Logger {
	return funcr.New(func(_, line string) {
		if p.w.verbose && !p.isDead() {
			p.w.note("%s   %s", p.name, line)
		}
	}, funcr.Options{Verbosity: 1})
}
