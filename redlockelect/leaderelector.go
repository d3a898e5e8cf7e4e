package redlockelect

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/backoff"
)

// LeaderElector has the methods of client-go's LeaderElector. Create one with [Elector.NewLeaderElector]. It is safe for concurrent use,
// but only one Run may be active at a time.
type LeaderElector struct {
	elector  *Elector
	settings settings
	config   leaderelection.LeaderElectionConfig

	stock  *leaderelection.LeaderElector // This one elects if Redis has no address.
	latest atomic.Pointer[run]           // It is nil before the first Run with Redis.
}

// NewLeaderElector replaces leaderelection.NewLeaderElector. It reads the flags and environment variables, and returns an error where
// [Elector.RunOrDie] would panic. It does not use the network.
func (e *Elector) NewLeaderElector(config leaderelection.LeaderElectionConfig) (*LeaderElector, error) {
	le, err := e.configure(config)
	if err == nil {
		err = le.tryRun()
	}
	if err != nil {
		return nil, wrap(err)
	}
	return le, nil
}

func (e *Elector) configure(config leaderelection.LeaderElectionConfig) (*LeaderElector, error) {
	stock, err := leaderelection.NewLeaderElector(config)
	if err != nil {
		return nil, err
	}
	settings, err := e.readSettings()
	if err != nil {
		return nil, err
	}
	return &LeaderElector{elector: e, settings: settings, config: config, stock: stock}, nil
}

// tryRun sets up a run and drops it, because Run cannot return an error.
func (le *LeaderElector) tryRun() error {
	if !le.settings.hasRedis() {
		return nil
	}
	if _, err := le.elector.newRun(le.settings, le.config, loggerOf(context.Background())); err != nil {
		return err
	}
	le.elector.redis.leave()
	return nil
}

func wrap(err error) error { return fmt.Errorf("redlockelect: %w", err) }

// Run joins the election as [Elector.RunOrDie] describes, and registers the elector with config.WatchDog. If a password or certificate file
// has become unreadable, Run logs the error, waits for a RetryPeriod, and finishes as if a term had ended.
func (le *LeaderElector) Run(ctx context.Context) {
	if err := le.run(ctx); err != nil {
		loggerOf(ctx).Error(wrap(err), "Cannot take part in the election")
		backoff.Sleep(ctx, le.config.RetryPeriod)
		le.config.Callbacks.OnStoppedLeading()
	}
}

func loggerOf(ctx context.Context) logr.Logger { return klog.FromContext(ctx).WithName("redlock") }

func (le *LeaderElector) run(ctx context.Context) error {
	e, logger := le.elector, loggerOf(ctx)
	e.warnOfMistakes(ctx, le.settings, le.config, logger)
	if !le.settings.hasRedis() {
		logger.Info("Electing with a Kubernetes Lease: Redis has no address")
		le.watch(le.stock)
		le.stock.Run(ctx)
		return nil
	}
	r, err := e.newRun(le.settings, le.config, logger)
	if err != nil {
		return err
	}
	defer r.lock.CleanUp(e.redis.leave)
	le.latest.Store(r)
	le.watch(r.stock)
	r.elect(ctx)
	return nil
}

func (le *LeaderElector) watch(stock *leaderelection.LeaderElector) {
	if dog := le.config.WatchDog; dog != nil {
		dog.SetLeaderElection(stock)
	}
}

// IsLeader reports whether this process leads. With Redis it turns false as soon as the lease is lost.
func (le *LeaderElector) IsLeader() bool {
	if r := le.latest.Load(); r != nil {
		return r.lock.Epoch() != 0
	}
	return le.stock.IsLeader()
}

// GetLeader returns the identity of the last observed leader, or "". With Redis, it returns this process's identity only while this process
// leads.
func (le *LeaderElector) GetLeader() string {
	r := le.latest.Load()
	if r == nil {
		return le.stock.GetLeader()
	}
	if le.IsLeader() {
		return r.lock.Identity()
	}
	if last := r.callbacks.lastLeader.Load(); last != nil && *last != r.lock.Identity() {
		return *last
	}
	return ""
}

// Check returns an error if this process was the leader, and has not renewed its lease for LeaseDuration plus maxTolerableExpiredLease.
func (le *LeaderElector) Check(maxTolerableExpiredLease time.Duration) error {
	if r := le.latest.Load(); r != nil {
		return r.stock.Check(maxTolerableExpiredLease)
	}
	return le.stock.Check(maxTolerableExpiredLease)
}
