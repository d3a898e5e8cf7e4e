package election_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// process is a client and a Manager of its own on a real Redis.
type process struct {
	rdb *redis.Client
	m   *redlock.Manager
}

func newProcess(b testing.TB, addr string) *process {
	b.Helper()
	rdb := redis.NewClient(&redis.Options{Addr: addr})
	m, err := redlock.NewSingle(rdb)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = m.Close()
		_ = rdb.Close()
	})
	return &process{rdb, m}
}

// enter starts n candidates of p, and returns a function that stops them.
func (p *process) enter(b *testing.B, n int, started func()) (end func()) {
	b.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for i := range n {
		first := sync.OnceFunc(started)
		e, err := election.New(election.Config{
			Manager: p.m, Name: fmt.Sprint("shard-", i), ReleaseOnCancel: true,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) { first(); <-ctx.Done() },
				OnStoppedLeading: func() {},
			},
		})
		if err != nil {
			b.Fatal(err)
		}
		running.Go(func() { _ = e.Run(ctx) })
	}
	return func() { cancel(); running.Wait() }
}

// BenchmarkElections measures n elections that one process leads and another follows: the time to acquire and to hand over
// all of them, and the cost of keeping them.
func BenchmarkElections(b *testing.B) {
	for _, n := range []int{1, 100, 1000, 10000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			server := redistest.Start(b)
			for b.Loop() {
				leaders, followers := newProcess(b, server.Addr()), newProcess(b, server.Addr())
				var led sync.WaitGroup
				led.Add(n)
				begin := time.Now()
				endLeaders := leaders.enter(b, n, led.Done)
				led.Wait()
				b.ReportMetric(float64(time.Since(begin).Milliseconds()), "ms-to-lead-all")
				leading := runtime.NumGoroutine()

				var handed sync.WaitGroup
				handed.Add(n)
				endFollowers := followers.enter(b, n, handed.Done)
				time.Sleep(5 * time.Second)
				b.ReportMetric(float64(runtime.NumGoroutine()-leading)/float64(n), "goroutines/follower")
				before := commands(b, server)
				time.Sleep(4 * time.Second)
				b.ReportMetric(float64(commands(b, server)-before)/4/float64(n), "commands/s/election")
				b.ReportMetric(float64(leaders.rdb.PoolStats().TotalConns+followers.rdb.PoolStats().TotalConns), "connections")

				begin = time.Now()
				endLeaders()
				handed.Wait()
				b.ReportMetric(float64(time.Since(begin).Milliseconds()), "ms-to-hand-over-all")
				endFollowers()
			}
		})
	}
}

// commands returns how many commands the server has executed, those inside scripts included.
func commands(b *testing.B, server *redistest.Server) (n int64) {
	b.Helper()
	info, err := server.Client().InfoMap(context.Background(), "stats").Result()
	if err != nil {
		b.Fatal(err)
	}
	_, _ = fmt.Sscan(info["Stats"]["total_commands_processed"], &n)
	return n
}

// contender is a candidate of either kind.
type contender struct {
	name  string
	stop  func() // It hands over.
	crash func() // It cuts the connections, and releases nothing.
}

// starter starts a contender that calls started when it leads.
type starter func(b *testing.B, addr, name string, started func(name string)) contender

func startElector(b *testing.B, addr, name string, started func(string)) contender {
	p := newProcess(b, addr)
	e, err := election.New(election.Config{
		Manager: p.m, Name: "bench", Identity: name, ReleaseOnCancel: true,
		LeaseDuration: 3 * time.Second, RenewDeadline: 2 * time.Second, RetryPeriod: time.Second,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { started(name); <-ctx.Done() },
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		b.Fatal(err)
	}
	return start(name, p, func(ctx context.Context) { _ = e.Run(ctx) })
}

func startClientGo(b *testing.B, addr, name string, started func(string)) contender {
	p := newProcess(b, addr)
	lock, err := resourcelock.New(resourcelock.Config{Manager: p.m, Name: "bench", Identity: name})
	if err != nil {
		b.Fatal(err)
	}
	e, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: lock, ReleaseOnCancel: true,
		LeaseDuration: 3 * time.Second, RenewDeadline: 2 * time.Second, RetryPeriod: time.Second,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { started(name); <-ctx.Done() },
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		b.Fatal(err)
	}
	return start(name, p, e.Run)
}

func start(name string, p *process, run func(context.Context)) contender {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(ctx)
	}()
	stop := func() { cancel(); <-done }
	return contender{name: name, stop: stop, crash: func() { _ = p.rdb.Close(); stop() }}
}

// BenchmarkGracefulHandover measures the time from the end of a leader to the start of the next, for an Elector and for
// client-go's LeaderElector over the same lease (3s, 2s, 1s).
func BenchmarkGracefulHandover(b *testing.B) {
	benchmark(b, func(c contender, _ *redistest.Server) time.Time {
		now := time.Now()
		c.stop()
		return now
	})
}

// BenchmarkCrashTakeover measures the time from the end of the crashed leader's lease to the start of the next leader.
func BenchmarkCrashTakeover(b *testing.B) {
	benchmark(b, func(c contender, server *redistest.Server) time.Time {
		c.crash()
		ttl := server.Client().PTTL(context.Background(), "{/bench}:lease").Val()
		return time.Now().Add(ttl)
	})
}

func benchmark(b *testing.B, end func(contender, *redistest.Server) time.Time) {
	klog.SetLogger(logr.Discard()) // The lines of klog would hide the figures.
	b.Cleanup(klog.ClearLogger)
	for name, starts := range map[string]starter{"Elector": startElector, "LeaderElector": startClientGo} {
		b.Run(name, func(b *testing.B) {
			server := redistest.Start(b)
			led := make(chan string, 1)
			leader := starts(b, server.Addr(), "0", func(name string) { led <- name })
			<-led
			var took []time.Duration
			for i := 0; b.Loop(); i++ {
				next := starts(b, server.Addr(), fmt.Sprint(i+1), func(name string) { led <- name })
				time.Sleep(300 * time.Millisecond) // The next candidate needs this time to become a follower.
				ended := end(leader, server)
				<-led
				took = append(took, time.Since(ended))
				leader = next
			}
			leader.stop()
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "ms-median")
			b.ReportMetric(float64(took[len(took)-1].Microseconds())/1000, "ms-max")
		})
	}
}

// BenchmarkProclaim measures from the call of Proclaim until Watch, in another process, tells the new value.
func BenchmarkProclaim(b *testing.B) {
	addr := redistest.Start(b).Addr()
	p := newProcess(b, addr)
	led := make(chan struct{})
	e, err := election.New(election.Config{
		Manager: p.m, Name: "bench", ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { close(led); <-ctx.Done() },
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		b.Fatal(err)
	}
	defer start("", p, func(ctx context.Context) { _ = e.Run(ctx) }).stop()
	<-led
	seen := election.Watch(b.Context(), newProcess(b, addr).m, "", "bench")
	<-seen
	time.Sleep(100 * time.Millisecond) // Watch needs this time to subscribe.
	var took []time.Duration
	for i := 0; b.Loop(); i++ {
		begin := time.Now()
		if err := e.Proclaim(b.Context(), fmt.Sprint(i)); err != nil {
			b.Fatal(err)
		}
		if l := <-seen; l.Advertised != fmt.Sprint(i) {
			b.Fatalf("Watch tells %+v", l)
		}
		took = append(took, time.Since(begin))
	}
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "ms-median")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds())/1000, "ms-p99")
}
