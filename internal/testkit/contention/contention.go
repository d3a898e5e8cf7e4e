// Package contention has programs that compete for leases, with default settings. A test runs them
// while it breaks Redis, in virtual time or with real servers.
package contention

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/shards"
)

// Load runs one program for each Manager, until ctx ends.
type Load func(ctx context.Context, managers []*redlock.Manager, seed uint64) Result

// quiet is a logger that is set, so that no warning goes to slog.
var quiet = funcr.New(func(_, _ string) {}, funcr.Options{})

// Locks is the handler of docs/locks.md, with 40 requests a second for one key.
func Locks(ctx context.Context, managers []*redlock.Manager, seed uint64) Result {
	return serve(ctx, managers, seed, "order")
}

// FencedLocks is Locks with fencing tokens.
func FencedLocks(ctx context.Context, managers []*redlock.Manager, seed uint64) Result {
	return serve(ctx, managers, seed, "fenced-order", redlock.WithQuorumFencing("fence"))
}

func serve(ctx context.Context, managers []*redlock.Manager, seed uint64, key string, options ...redlock.LockOption) Result {
	const meanInterval, workTime = 25 * time.Millisecond, 5 * time.Millisecond
	options = append([]redlock.LockOption{redlock.WithMaxWait(2 * time.Second), redlock.WithExpiry(5 * time.Second)}, options...)
	r, random := newRecorder(), rand.New(rand.NewPCG(seed, 7))
	var requests sync.WaitGroup
	for backoff.Sleep(ctx, time.Duration(random.ExpFloat64()*float64(meanInterval))) {
		manager, arrived := managers[random.IntN(len(managers))], time.Now()
		requests.Go(func() {
			r.fail(manager.Do(context.WithoutCancel(ctx), key, func(ctx context.Context) error {
				token, _ := redlock.FencingTokenFrom(ctx)
				r.begin(0, token, arrived)
				defer r.end(0)
				time.Sleep(workTime)
				return nil
			}, options...))
		})
	}
	requests.Wait()
	return r.result
}

// Elections lets candidates take turns. A wait is the time between two terms.
func Elections(ctx context.Context, managers []*redlock.Manager, _ uint64) Result {
	const termTime = 200 * time.Millisecond
	r := newRecorder()
	each(managers, func(_ int, manager *redlock.Manager) {
		config := election.Config{Manager: manager, Name: "turns", QuorumFencing: true, Logger: quiet}
		for ctx.Err() == nil {
			err := election.Lead(ctx, config, func(term context.Context) error {
				epoch, _ := election.EpochFrom(term)
				r.begin(0, epoch, time.Time{})
				defer r.end(0)
				backoff.Sleep(term, termTime)
				return nil
			})
			if ctx.Err() == nil {
				r.fail(err)
			}
		}
	})
	return r.result
}

// Shards restarts the members of a group in turn. A wait is the time in which a shard has no leader.
func Shards(ctx context.Context, managers []*redlock.Manager, _ uint64) Result {
	const restartInterval = 4 * time.Second
	r := newRecorder()
	work := func(term context.Context, shard int) error {
		epoch, _ := election.EpochFrom(term)
		r.begin(shard, epoch, time.Time{})
		defer r.end(shard)
		<-term.Done()
		if errors.Is(context.Cause(term), election.ErrLost) {
			r.fail(context.Cause(term))
		}
		return nil
	}
	each(managers, func(i int, manager *redlock.Manager) {
		config := shards.Config{Manager: manager, Name: "group", Shards: 8, QuorumFencing: true, Logger: quiet, Work: work}
		for intervals := i + 1; ctx.Err() == nil; intervals = len(managers) {
			life, stop := context.WithTimeout(ctx, time.Duration(intervals)*restartInterval)
			r.fail(shards.Run(life, config))
			stop()
		}
	})
	return r.result
}

// Jobs runs the replicas of one job. A wait is the time from a tick to its run.
func Jobs(ctx context.Context, managers []*redlock.Manager, _ uint64) Result {
	const interval = 4 * time.Second
	r := newRecorder()
	var mu sync.Mutex
	var lastTick time.Time
	run := func(_ context.Context, tick time.Time, epoch uint64) error {
		r.begin(0, epoch, tick)
		defer r.end(0)
		mu.Lock()
		defer mu.Unlock()
		if gap := tick.Sub(lastTick); !lastTick.IsZero() && gap != interval {
			r.fail(fmt.Errorf("a tick has run %v after the one before", gap))
		}
		lastTick = tick
		return nil
	}
	job := cronjob.Job{Name: "job", Schedule: cronjob.Every(interval), Since: time.Now(), Run: run}
	each(managers, func(_ int, manager *redlock.Manager) {
		scheduler, err := cronjob.New(cronjob.Config{Manager: manager, Logger: quiet}, job)
		if err == nil {
			err = scheduler.Run(ctx)
		}
		r.fail(err)
	})
	return r.result
}

// each runs program for all Managers at once, and waits for the end.
func each(managers []*redlock.Manager, program func(index int, manager *redlock.Manager)) {
	var programs sync.WaitGroup
	for i, manager := range managers {
		programs.Go(func() { program(i, manager) })
	}
	programs.Wait()
}
