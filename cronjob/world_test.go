package cronjob

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestMain(m *testing.M) {
	logging.Disable()
	goleak.VerifyTestMain(m)
}

// aligned ticks as a cron expression does.
type aligned time.Duration

func (a aligned) Next(t time.Time) time.Time {
	return t.Truncate(time.Duration(a)).Add(time.Duration(a))
}

// longLease is for tests with long runs. With the default, nearly all their time goes to the scripts that renew and read the lease.
const longLease = 5 * time.Minute

// world is Redis in virtual time, which begins at midnight.
type world struct {
	t        *testing.T
	servers  []*miniredis.Miniredis
	midnight time.Time

	// For the replicas that start from now on.
	config        redlock.Config
	leaseDuration time.Duration
	fenceFloor    func(context.Context, string) (uint64, error)
	changeClient  func(*redis.Options)

	mu    sync.Mutex
	ticks []time.Duration // of the runs, since midnight
	fence uint64
	log   strings.Builder
}

// modes are the numbers of nodes. Three take most of the time, so the quick tests leave them out: see modes_long_test.go.
var modes = []int{1}

func inBothModes(t *testing.T, test func(*testing.T, *world)) {
	t.Parallel()
	for _, nodes := range modes {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{t: t, midnight: time.Now()}
				for range nodes {
					server, _ := bubble.Redis(t)
					w.servers = append(w.servers, server)
				}
				test(t, w)
			})
		})
	}
}

func (w *world) sleepUntil(d time.Duration) { time.Sleep(time.Until(w.midnight.Add(d))) }

// commandCount returns how many commands the first node has executed, including those that are due now.
func (w *world) commandCount() int {
	synctest.Wait()
	return w.servers[0].CommandCount()
}

// job returns one whose runs are noted, and take d.
func (w *world) job(s Schedule, d time.Duration) Job {
	return Job{Name: "job", Schedule: s, Run: func(ctx context.Context, tick time.Time, fence uint64) error {
		w.mu.Lock()
		if fence <= w.fence {
			w.t.Errorf("fencing token %d after %d", fence, w.fence)
		}
		w.ticks, w.fence = append(w.ticks, tick.Sub(w.midnight)), fence
		w.mu.Unlock()
		backoff.Sleep(ctx, d)
		return ctx.Err()
	}}
}

// wantRuns checks the ticks that have run, in whole multiples of unit. That of a triggered run may be a second later.
func (w *world) wantRuns(unit time.Duration, want ...time.Duration) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.EqualFunc(w.ticks, want, func(got, n time.Duration) bool { return got.Truncate(time.Second) == n*unit }) {
		w.t.Errorf("these ticks ran: %v; want %d times %v\n%s", w.ticks, want, unit, &w.log)
	}
}

func (w *world) hasLogged(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Contains(w.log.String(), text)
}

type replica struct {
	scheduler *Scheduler
	links     []*bubble.Link
	registry  *prometheus.Registry
	changes   atomic.Int32 // calls of OnChange
	ahead     atomic.Int64 // its clock, as a time.Duration
	stop      func()
}

func (w *world) start(ahead time.Duration, jobs ...Job) *replica {
	r := &replica{registry: prometheus.NewRegistry()}
	var nodes []redlock.Node
	for _, server := range w.servers {
		link := bubble.NewLink(server)
		r.links, nodes = append(r.links, link), append(nodes, link.Client(w.t, w.setClientOptions))
	}
	m, _ := redlock.NewWithConfig(w.config, nodes...)
	onChange := func(context.Context, string) { r.changes.Add(1) }
	logger := funcr.New(func(_, line string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.log.WriteString(line + "\n")
	}, funcr.Options{})
	s, err := New(Config{
		Manager: m, LeaseDuration: w.leaseDuration, Registerer: r.registry, OnChange: onChange, FenceFloor: w.fenceFloor, Logger: logger,
	}, jobs...)
	if err != nil {
		w.t.Fatal(err)
	}
	r.scheduler = s
	r.ahead.Store(int64(ahead))
	s.now = func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		defer m.Close()
		if err := s.Run(ctx); err != nil {
			w.t.Error(err)
		}
	})
	r.stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(r.stop)
	synctest.Wait()
	return r
}

func (w *world) setClientOptions(o *redis.Options) {
	if o.DialerRetries = 1; w.changeClient != nil {
		w.changeClient(o)
	}
}

func (r *replica) each(do func(*bubble.Link)) {
	for _, link := range r.links {
		do(link)
	}
}

// restartRedis lets the replicas lose their connections for a moment, and Redis lose what lose deletes.
func (w *world) restartRedis(lose func(*miniredis.Miniredis), replicas ...*replica) {
	for _, r := range replicas {
		r.each((*bubble.Link).Cut)
	}
	for _, s := range w.servers {
		lose(s)
	}
	time.Sleep(time.Second)
	for _, r := range replicas {
		r.each((*bubble.Link).Mend)
	}
}

// crash is what Redis sees of one.
func (r *replica) crash() {
	r.each((*bubble.Link).Cut)
	go r.stop()
}

func (r *replica) lastRun(t *testing.T) runs.LastRun {
	t.Helper()
	last, err := runs.Read(t.Context(), r.scheduler.cfg.Manager, "{/job}:last-run")
	if err != nil {
		t.Fatal(err)
	}
	return last
}

func (r *replica) status(t *testing.T) Status {
	t.Helper()
	status, err := r.scheduler.Status(t.Context(), "job")
	if err != nil {
		t.Fatal(err)
	}
	return status
}

// must makes a request, such as Suspend, and lets the replicas answer it.
func (w *world) must(request func(context.Context, string) error) {
	w.t.Helper()
	if err := request(w.t.Context(), "job"); err != nil {
		w.t.Fatal(err)
	}
	time.Sleep(100 * time.Millisecond)
}

// wantProblem checks that the status, the metrics and the log all have this problem.
func (w *world) wantProblem(r *replica, reason runs.Reason, text string) {
	w.t.Helper()
	if problem := r.status(w.t).Problem; !strings.Contains(problem, text) {
		w.t.Errorf("the problem is %q, want %q", problem, text)
	}
	if got := r.reason(); got != reason || r.metric("problem") != 1 {
		w.t.Errorf("the metric has the reason %q, want %q", got, reason)
	}
	if !w.hasLogged(fmt.Sprintf(`"reason"=%q`, reason)) {
		w.t.Errorf("the log lacks the reason %q:\n%s", reason, &w.log)
	}
}

// reason returns the label of the metric of a problem.
func (r *replica) reason() runs.Reason {
	families, _ := r.registry.Gather()
	for _, f := range families {
		for _, label := range f.Metric[0].Label {
			if label.GetName() == "reason" {
				return runs.Reason(label.GetValue())
			}
		}
	}
	return ""
}

func (r *replica) metric(name string) float64 {
	families, _ := r.registry.Gather()
	for _, f := range families {
		if f.GetName() == "redlock_cron_"+name {
			return f.Metric[0].GetGauge().GetValue() + f.Metric[0].GetCounter().GetValue()
		}
	}
	return -1
}
