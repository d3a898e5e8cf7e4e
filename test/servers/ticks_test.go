//go:build servers

package servers

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/terms"
	"github.com/ndyakov/go-redlock/redlock"
)

// ticker is a job with short runs. When the test ends, it checks that every tick ran once, alone, in time and with a higher token.
type ticker struct {
	t        *testing.T
	name     string
	route    route
	every    time.Duration
	mayDelay time.Duration // a run after its tick
	judge    judge         // only knows when the machine was busy
	log      logLines

	mu   sync.Mutex
	runs []run
}

type run struct {
	term
	tick  time.Time
	delay time.Duration // on a calm machine
}

// runTime is long enough for a second run of the tick to overlap it.
const runTime = 100 * time.Millisecond

// newTicker returns a job without replicas.
func newTicker(t *testing.T, r route, every, mayDelay time.Duration) *ticker {
	k := &ticker{t: t, name: redistest.Key(t), route: r, every: every, mayDelay: mayDelay}
	k.judge.glances = true
	k.judge.start(t, func() []*candidate { return nil }, k.verify)
	return k
}

// start adds two replicas.
func (k *ticker) start(config redlock.Config) *ticker {
	k.join("first", config)
	k.join("second", config)
	return k
}

// seed runs one tick: see field.seed.
func (k *ticker) seed() *ticker {
	end := k.join("seed", seedConfig)
	k.awaitRuns(1)
	end()
	return k
}

// join adds a replica, until end is called or the test ends.
func (k *ticker) join(name string, config redlock.Config) (end func()) {
	k.t.Helper()
	config.Logger = k.log.logger().WithName(name)
	s, err := cronjob.New(cronjob.Config{Manager: open(k.t, k.route(name), config), Namespace: namespace, Identity: name, Logger: config.Logger},
		cronjob.Job{Name: k.name, Schedule: cronjob.Every(k.every), Run: func(_ context.Context, tick time.Time, fence uint64) error {
			k.run(name, tick, fence)
			return nil
		}})
	if err != nil {
		k.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	group.Go(func() {
		if err := s.Run(ctx); err != nil {
			k.t.Errorf("the replica %s ends: %v", name, err)
		}
	})
	end = func() { cancel(); group.Wait() }
	k.t.Cleanup(end)
	return end
}

func (k *ticker) run(who string, tick time.Time, fence uint64) {
	begin, delay := time.Now(), k.judge.since(tick)
	time.Sleep(runTime)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.runs = append(k.runs, run{term{Who: who, Epoch: fence, From: begin, To: time.Now()}, tick, delay})
}

func (k *ticker) history() []run {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.runs)
}

// awaitRuns waits for n more runs.
func (k *ticker) awaitRuns(n int) {
	k.t.Helper()
	want, within := len(k.history())+n, time.Duration(n)*k.every+k.mayDelay+slack
	if !k.judge.await(time.Now(), within, func() bool { return len(k.history()) >= want }) {
		k.t.Errorf("the job has %d runs after %v, want %d:\n\t%s", len(k.history()), within, want, &k.log)
	}
}

func (k *ticker) verify() {
	runs := k.history()
	var longest time.Duration
	for i, r := range runs {
		longest = max(longest, r.delay)
		if r.delay > k.mayDelay {
			k.t.Errorf("the run of %s began %v late, want at most %v:\n\t%s", r.tick.Format("05.000"), r.delay, k.mayDelay, &k.log)
		}
		if i > 0 {
			k.verifyOrder(runs[i-1], r)
		}
	}
	k.t.Logf("the job has %d runs, at most %v after their ticks", len(runs), longest)
}

func (k *ticker) verifyOrder(last, r run) {
	tick := r.tick.Format("05.000")
	if err := terms.Check([]term{last.term, r.term}); err != nil {
		k.t.Errorf("the run of %s: %v", tick, err)
	}
	if d := r.tick.Sub(last.tick); d.Round(10*time.Millisecond) != k.every {
		k.t.Errorf("the tick %s is %v after the last one that ran, want %v:\n\t%s", tick, d, k.every, &k.log)
	}
}
