package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// TestIrregularPlans runs elections, a job and locks with their default settings on a network with
// random delays, lost packets, connections that go silent, and short stalls in a row. No term ends,
// no tick is missed, and no lock is reported as taken while it is free.
func TestIrregularPlans(t *testing.T) { runSeeds(t, runIrregular) }

const (
	calmStart     = 20 * time.Second // The terms begin before the faults do.
	irregularTime = 2 * time.Minute
	tickInterval  = 20 * time.Second
)

// drawFlakiness returns one kind of fault, or a milder mixture of all.
func drawFlakiness(r *rand.Rand) bubble.Flakiness {
	switch r.IntN(5) {
	case 0:
		return bubble.Flakiness{MaxDelay: 700 * time.Millisecond}
	case 1:
		return bubble.Flakiness{Loss: 0.2}
	case 2:
		return bubble.Flakiness{Silence: 0.05}
	case 3:
		return bubble.Flakiness{Stalls: drawStalls(r, 7*time.Second)}
	default:
		return bubble.Flakiness{MaxDelay: 100 * time.Millisecond, Loss: 0.05, Silence: 0.01, Stalls: drawStalls(r, 3*time.Second)}
	}
}

// drawStalls returns stalls with one or two good seconds between them.
func drawStalls(r *rand.Rand, longest time.Duration) (stalls []bubble.Stall) {
	upTo := func(d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }
	for from := calmStart; from < calmStart+irregularTime; {
		to := from + upTo(longest)
		stalls, from = append(stalls, bubble.Stall{From: from, To: to}), to+time.Second+upTo(time.Second)
	}
	return stalls
}

// irregularWorld is one run with irregular faults. Each program in it has its own connections.
type irregularWorld struct {
	*world
	t       *testing.T
	network *bubble.Flaky
	servers []*miniredis.Miniredis

	ticksRun sync.Map
}

func runIrregular(t *testing.T, seed uint64, _ bool) (timeline string, faults []string) {
	r := rand.New(rand.NewPCG(seed, 6))
	w := &irregularWorld{world: newWorld(plan{seed: seed}, false), t: t, network: bubble.NewFlaky(t, bubble.Flakiness{}, seed)}
	for range []int{1, 1, 3}[r.IntN(3)] {
		server, _ := bubble.Redis(t)
		w.servers = append(w.servers, server)
	}
	flakiness := drawFlakiness(r)
	w.note("%d nodes, %+v", len(w.servers), flakiness)

	ctx, stop := context.WithCancel(logr.NewContext(t.Context(), logr.Discard()))
	var programs sync.WaitGroup
	for _, program := range []func(context.Context, *redlock.Manager){w.lead, w.leadUnderClientGo, w.lockUniqueKeys, w.runJob, w.runJob} {
		manager := w.newManager()
		defer manager.Close()
		programs.Go(func() { program(ctx, manager) })
	}
	time.Sleep(calmStart)
	w.network.Set(flakiness)
	time.Sleep(irregularTime)
	w.network.Set(bubble.Flakiness{})
	w.checkTicks()
	stop()
	programs.Wait()
	return w.String(), w.judge.found
}

func (w *irregularWorld) newManager() *redlock.Manager {
	var nodes []redlock.Node
	for _, server := range w.servers {
		nodes = append(nodes, w.network.Client(server))
	}
	manager, err := redlock.NewWithConfig(redlock.Config{Logger: w.logger(func(string) {})}, nodes...)
	must.Succeed(w.t, err)
	return manager
}

// logger adds each line to the timeline, and passes it to judge.
func (w *irregularWorld) logger(judge func(line string)) logr.Logger {
	return funcr.New(func(_, line string) {
		w.note("%s", line)
		judge(line)
	}, funcr.Options{})
}

func (w *irregularWorld) lead(ctx context.Context, m *redlock.Manager) {
	err := election.Lead(ctx, election.Config{Manager: m, Name: "loop", Logger: w.logger(func(string) {})}, func(term context.Context) error {
		<-term.Done()
		return nil
	})
	if ctx.Err() == nil {
		w.judge.report("the term of package election has ended: %v", err)
	}
}

func (w *irregularWorld) leadUnderClientGo(ctx context.Context, m *redlock.Manager) {
	lock, err := resourcelock.New(resourcelock.Config{Manager: m, Name: "client-go", Logger: w.logger(func(string) {})})
	must.Succeed(w.t, err)
	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}},
	})
	if ctx.Err() == nil {
		w.judge.report("the term under client-go has ended")
	}
}

// lockUniqueKeys takes locks that nobody else asks for, each twice.
func (w *irregularWorld) lockUniqueKeys(ctx context.Context, m *redlock.Manager) {
	for n := 0; ctx.Err() == nil; n++ {
		lock := m.NewLock(fmt.Sprint("key-", n/2))
		err := lock.TryLock(ctx)
		if refusal := (*redlock.QuorumError)(nil); errors.As(err, &refusal) && refusal.Contended() {
			w.judge.report("a free lock is reported as taken: %v", err)
		}
		if err == nil {
			_ = lock.Unlock(ctx)
		}
		sleep(ctx, time.Duration(n%2)*2*time.Second)
	}
}

func (w *irregularWorld) runJob(ctx context.Context, m *redlock.Manager) {
	var errorLines atomic.Int64
	log := w.logger(func(line string) {
		if strings.Contains(line, `"error"=`) {
			errorLines.Add(1)
		}
	})
	jobs, err := cronjob.New(cronjob.Config{Manager: m, Logger: log}, cronjob.Job{
		Name: "job", Schedule: cronjob.Every(tickInterval), Since: w.begin,
		Run: func(_ context.Context, tick time.Time, _ uint64) error {
			if _, hasRun := w.ticksRun.Swap(tick.Sub(w.begin), true); hasRun {
				w.judge.report("the tick of %v has run twice", tick.Sub(w.begin))
			}
			return nil
		},
	})
	must.Succeed(w.t, err)
	must.Succeed(w.t, jobs.Run(ctx))
	if n := errorLines.Load(); n > 1+int64(irregularTime/time.Minute) {
		w.judge.report("a replica of the job has logged %d errors in %v", n, irregularTime)
	}
}

// checkTicks lets the last tick run, and reports those that have not.
func (w *irregularWorld) checkTicks() {
	time.Sleep(tickInterval / 2)
	for tick := tickInterval; tick < calmStart+irregularTime; tick += tickInterval {
		if _, hasRun := w.ticksRun.Load(tick); !hasRun {
			w.judge.report("the tick of %v is missed", tick)
		}
	}
}
