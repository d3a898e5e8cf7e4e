package orlease

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
)

const namespace, electionName = "default", "sim"

// world is one run of a plan. It lives in a bubble.
type world struct {
	t       *testing.T
	seed    uint64 // of the latencies
	verbose bool   // the timeline is to tell what the library and client-go log
	begin   time.Time
	api     [clusters]leaseserver.Server
	redis   []*redisNode // none in the control
	running sync.WaitGroup

	mu sync.Mutex
	history
	processes []*process // the latest of each Pod; nil before it joins
	requests  int        // that apiEveryFifth has counted
}

// run executes the plan, and returns what has happened. The seed is that of the latencies.
func run(t *testing.T, p plan, seed uint64, verbose bool) *history {
	w := &world{
		t: t, seed: seed, verbose: verbose, begin: time.Now(), history: history{plan: p},
		processes: make([]*process, len(p.pods)),
	}
	if slices.ContainsFunc(p.pods, func(p pod) bool { return !p.stock }) {
		for range p.nodes {
			w.redis = append(w.redis, newRedisNode(t, len(p.pods)))
		}
	}
	if p.emptyLease {
		w.createEmptyLease()
	}
	ctx, stop := context.WithCancel(t.Context())
	var faults sync.WaitGroup
	for _, f := range p.faults {
		faults.Go(func() { w.inflict(f) })
	}
	for index := range p.pods {
		w.running.Go(func() { w.runPod(ctx, index) })
	}
	faults.Wait()
	w.awaitCalm()

	w.note("the run is over")
	w.end = w.now()
	stop()
	w.running.Wait()
	time.Sleep(5 * time.Second) // for what is still on a link, and for clients that look every second whether they are closed
	if p.checksAPI {
		time.Sleep(time.Minute) // A probe outlasts its check.
	}
	w.readWrites()
	return &w.history
}

// awaitCalm waits for the late effects of the faults, and then for a leader in each cluster. It gives up long after every bound.
func (w *world) awaitCalm() {
	time.Sleep(leaseDuration + margin)
	giveUp := w.now() + grace + 3*leaseDuration
	for _, p := range w.plan.pods {
		for w.leaderOf(p.cluster) == nil && w.now() < giveUp {
			time.Sleep(time.Second)
		}
	}
}

// runPod starts one process after another, as a kubelet does.
func (w *world) runPod(ctx context.Context, index int) {
	for count, wait := 0, w.plan.pods[index].joins; backoff.Sleep(ctx, wait); count++ {
		p := w.start(index, count)
		select {
		case <-p.gone:
			wait = p.timeAway()
		case <-ctx.Done():
			p.signal(kill, 0)
			return
		}
	}
}

// leaderOf returns the working process of a cluster that has begun last, or nil.
func (w *world) leaderOf(cluster int) *life {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range slices.Backward(w.terms) {
		if l.cluster == cluster && l.works.to == never {
			return l
		}
	}
	return nil
}

func (w *world) now() time.Duration { return time.Since(w.begin) }

// latency returns the time of a message on a link that has no fault. It varies, so that few events happen at the same moment. It is a
// function of the moment and the link, so the order of goroutines does not change it.
func (w *world) latency(pod, link int) time.Duration {
	draw := rand.NewPCG(w.seed<<16|uint64(pod<<8|link), uint64(w.now())).Uint64()
	return 100*time.Microsecond + time.Duration(draw%uint64(2*time.Millisecond))
}

// locked calls f with the mutex held.
func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// note adds a line to the timeline.
func (w *world) note(format string, args ...any) { w.noteAt(w.now(), fmt.Sprintf(format, args...)) }

func (w *world) noteAt(at time.Duration, text string) {
	w.locked(func() { w.timeline = append(w.timeline, event{at, text}) })
}
