// Package flaky compares the ticks that jobs miss under packet loss, in virtual time.
package flaky

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

const (
	replicas = 3
	ticks    = 300
	workTime = 100 * time.Millisecond
)

// aligned ticks as a cron expression does.
type aligned time.Duration

func (a aligned) Next(t time.Time) time.Time {
	return t.Truncate(time.Duration(a)).Add(time.Duration(a))
}

// dialer returns a new client.
type dialer func(...func(*redis.Options)) *redis.Client

// replica calls work for the ticks that it runs, until ctx ends.
type replica func(ctx context.Context, t *testing.T, dial dialer, schedule aligned, work func(tick time.Time))

func withCronjob(ctx context.Context, t *testing.T, dial dialer, schedule aligned, work func(time.Time)) {
	manager, err := redlock.NewSingle(dial())
	must.Succeed(t, err)
	defer manager.Close()
	jobs, err := cronjob.New(cronjob.Config{Manager: manager, Logger: logr.FromSlogHandler(slog.DiscardHandler)}, cronjob.Job{
		Name: "job", Schedule: schedule,
		Run: func(_ context.Context, tick time.Time, _ uint64) error {
			work(tick)
			return nil
		},
	})
	must.Succeed(t, err)
	must.Succeed(t, jobs.Run(ctx))
}

// withRedsync skips a tick if it does not get the lock.
func withRedsync(ctx context.Context, _ *testing.T, dial dialer, schedule aligned, work func(time.Time)) {
	// With the default of go-redis, redsync waits for a late reply, and misses fewer ticks.
	locks := redsync.New(goredis.NewPool(dial(func(o *redis.Options) { o.ContextTimeoutEnabled = false })))
	var runs sync.WaitGroup
	defer runs.Wait()
	for tick := schedule.Next(time.Now()); backoff.Sleep(ctx, time.Until(tick)); tick = schedule.Next(tick) {
		due := tick
		runs.Go(func() {
			if mutex := locks.NewMutex("job"); mutex.TryLock() == nil {
				work(due)
				_, _ = mutex.Unlock()
			}
		})
	}
}

func missedTicks(t *testing.T, run replica, schedule aligned, loss float64, seed uint64) (missed int) {
	synctest.Test(t, func(t *testing.T) {
		bubble.SeedJitter(t, seed)
		server, _ := bubble.Redis(t)
		network := bubble.NewFlaky(t, bubble.Flakiness{}, seed)
		ctx, stop := context.WithCancel(t.Context())
		var ran sync.Map
		var running sync.WaitGroup
		dial := func(change ...func(*redis.Options)) *redis.Client { return network.Client(server, change...) }
		for range replicas {
			running.Go(func() {
				run(ctx, t, dial, schedule, func(tick time.Time) {
					ran.Store(tick.Unix(), true)
					time.Sleep(workTime)
				})
			})
		}
		interval := time.Duration(schedule)
		time.Sleep(interval * 5 / 2)
		network.Set(bubble.Flakiness{Loss: loss})
		tick := time.Now()
		time.Sleep((ticks + 1) * interval)
		stop()
		running.Wait()
		for range ticks {
			tick = schedule.Next(tick)
			if _, hasRun := ran.Load(tick.Unix()); !hasRun {
				missed++
			}
		}
	})
	return missed
}

func TestJobMissesNoMoreTicksThanWithRedsync(t *testing.T) {
	logging.Disable()
	const seeds, schedule = 3, aligned(5 * time.Second)
	for _, loss := range []float64{0.2, 0.4} {
		t.Run(fmt.Sprint("loss ", loss), func(t *testing.T) {
			t.Parallel()
			var ours, theirs int
			for seed := range uint64(seeds) {
				ours += missedTicks(t, withCronjob, schedule, loss, seed)
				theirs += missedTicks(t, withRedsync, schedule, loss, seed)
			}
			t.Logf("of %d ticks, cronjob misses %d, and redsync %d", seeds*ticks, ours, theirs)
			if ours > theirs+ticks/100 { // The order of goroutines stays random.
				t.Error("cronjob misses more")
			}
		})
	}
}
