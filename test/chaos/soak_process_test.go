//go:build chaos && linux

package chaos

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
	"github.com/ndyakov/go-redlock/shards"
)

const (
	soakShards = 8
	untilLost  = 1000 * time.Hour
)

// soaker is a process of TestSoak. It uses the default durations.
type soaker struct {
	*candidacy
	leases *redlock.Manager
	logger logr.Logger
}

// runEverything runs elections, shards, a job and a lock on one Manager, until ctx ends.
func (c *candidacy) runEverything(ctx context.Context, m *redlock.Manager, logger logr.Logger) error {
	s := soaker{c, m, logger}
	var parts sync.WaitGroup
	for _, run := range []func(context.Context) error{s.leadForLong, s.leadBriefly, s.leadWithClientGo, s.shareShards, s.runJob, s.lock} {
		parts.Go(func() {
			if err := run(ctx); ctx.Err() == nil {
				c.fault("has a part that ends: %v", err)
			}
		})
	}
	parts.Wait()
	return nil
}

// hold works for d at most, and then reports the term.
func (s soaker) hold(ctx context.Context, term event, d time.Duration) {
	if term.Epoch == 0 {
		term.Epoch, _ = election.EpochFrom(ctx)
	}
	term.What, term.Call = held, now()
	backoff.Sleep(ctx, d)
	term.Return = now()
	s.say(term)
}

func (s soaker) leadForLong(ctx context.Context) error {
	elector, err := election.New(election.Config{
		Manager: s.leases, Name: "long", Logger: s.logger, ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { s.hold(ctx, event{Lease: "Elector"}, untilLost) },
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		return err
	}
	return elector.Run(ctx)
}

func (s soaker) leadBriefly(ctx context.Context) error {
	for backoff.Sleep(ctx, 100*time.Millisecond) {
		_ = election.Lead(ctx, election.Config{Manager: s.leases, Name: "brief", Logger: s.logger}, func(ctx context.Context) error {
			s.hold(ctx, event{Lease: "Lead"}, 200*time.Millisecond)
			return nil
		})
	}
	return nil
}

func (s soaker) leadWithClientGo(ctx context.Context) error {
	for backoff.Sleep(ctx, 100*time.Millisecond) {
		lock, err := resourcelock.New(resourcelock.Config{Manager: s.leases, Name: "client-go", FastHandover: true, Logger: s.logger})
		if err != nil {
			return err
		}
		run, cancel := lock.Context(klog.NewContext(ctx, s.logger))
		leaderelection.RunOrDie(run, leaderelection.LeaderElectionConfig{
			Lock: lock, LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second, ReleaseOnCancel: true,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) {
					defer cancel()
					s.hold(ctx, event{Lease: "LeaderElector"}, time.Second)
				},
				OnStoppedLeading: func() {},
			},
		})
		cancel()
	}
	return nil
}

func (s soaker) shareShards(ctx context.Context) error {
	return shards.Run(ctx, shards.Config{
		Manager: s.leases, Name: "shards", Shards: soakShards, Logger: s.logger,
		Work: func(ctx context.Context, shard int) error {
			s.hold(ctx, event{Lease: fmt.Sprint("shard ", shard)}, untilLost)
			return nil
		},
	})
}

func (s soaker) runJob(ctx context.Context) error {
	scheduler, err := cronjob.New(cronjob.Config{Manager: s.leases, Logger: s.logger}, cronjob.Job{
		Name: "job", Schedule: cronjob.Every(time.Second),
		Run: func(ctx context.Context, tick time.Time, fence uint64) error {
			s.hold(ctx, event{Lease: "job", Epoch: fence, Tick: tick.UnixNano()}, 200*time.Millisecond)
			return nil
		},
	})
	if err != nil {
		return err
	}
	return scheduler.Run(ctx)
}

func (s soaker) lock(ctx context.Context) error {
	for backoff.Sleep(ctx, 100*time.Millisecond) {
		_ = s.leases.Do(ctx, "lock", func(ctx context.Context) error {
			token, _ := redlock.FencingTokenFrom(ctx)
			s.hold(ctx, event{Lease: "lock", Epoch: token}, 10*time.Millisecond)
			return nil
		}, redlock.WithFencingToken("lock:fence"))
	}
	return nil
}
