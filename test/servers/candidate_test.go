//go:build servers

package servers

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// kind is the type of a candidate.
type kind string

const (
	byElector       kind = "election"
	byLeaderElector kind = "LeaderElector"
	byLease         kind = "lease"
	byShard         kind = "shard"
	byCommand       kind = "redlock run"
	byJob           kind = "job"
)

var kinds = []kind{byElector, byLeaderElector, byLease}

type durations struct{ lease, renew, retry time.Duration }

var (
	// A term with long durations survives every failover here. One with short durations does not survive the loss of a server.
	long  = durations{15 * time.Second, 10 * time.Second, time.Second}
	short = durations{2 * time.Second, 1400 * time.Millisecond, 300 * time.Millisecond}
)

func (d durations) String() string { return fmt.Sprintf("%v/%v/%v", d.lease, d.renew, d.retry) }

// candidate takes part in a contest until it is ended.
type candidate struct {
	name    string
	contest *contest
	manager *redlock.Manager
	nodes   []redlock.Node // from a deployment
	address string         // from a route
	log     *logLines
	leads   atomic.Pointer[func() uint64] // the epoch of the term, 0 if it does not lead at this moment; nil before the first

	slowToStop atomic.Bool          // its current work needs stopTime after its context has ended
	stopping   atomic.Pointer[term] // that time

	commandPid atomic.Int64 // of redlock run, while it runs

	cancel context.CancelFunc
	done   chan struct{}
}

// epoch returns the epoch with which the candidate leads now, or with which its work is still stopping; or 0.
func (c *candidate) epoch() (epoch uint64) {
	if leads := c.leads.Load(); leads != nil {
		epoch = (*leads)()
	}
	if s := c.stopping.Load(); epoch == 0 && s != nil && time.Now().Before(s.To) {
		return s.Epoch
	}
	return epoch
}

const stopTime = 4 * time.Second

// stopWork is what work does after its context has ended.
func (c *candidate) stopWork(epoch uint64) {
	if c.slowToStop.Swap(false) {
		now := time.Now()
		c.stopping.Store(&term{Who: c.name, Epoch: epoch, From: now, To: now.Add(stopTime)})
		time.Sleep(stopTime)
	}
}

// run takes part until ctx ends.
func (c *candidate) run(ctx context.Context) error {
	return map[kind]func(context.Context) error{
		byElector: c.runElector, byLeaderElector: c.runLeaderElectors, byLease: c.runLease,
		byShard: c.runShard, byCommand: c.runCommand, byJob: c.runJob,
	}[c.contest.kind](ctx)
}

// start lets the candidate take part until end.
func (c *candidate) start(t *testing.T) {
	var ctx context.Context
	ctx, c.cancel = context.WithCancel(context.Background())
	c.done = make(chan struct{})
	go func() {
		defer close(c.done)
		if err := c.run(ctx); err != nil {
			c.contest.judge.fault("%s ends: %v", c.name, err)
		}
	}()
	t.Cleanup(c.end)
}

// end makes the candidate release its lease, and waits until it has ended.
func (c *candidate) end() {
	c.cancel()
	<-c.done
}

// patienceWithWork is how long work may continue after its lease was lost: a timer cancels the context.
const patienceWithWork = time.Second

// work is the leader's work until ctx ends. The protected resource checks its epoch.
func (c *candidate) work(ctx context.Context, epoch uint64) {
	defer c.stopWork(epoch)
	if err := c.contest.resource.accept(epoch); err != nil && epoch != 0 && c.epoch() == epoch && !c.contest.mayRegress {
		c.contest.judge.fault("%s: %v", c.name, err)
	}
	lastLed := time.Now()
	for ticker := time.NewTicker(c.contest.judge.interval()); ; {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			ticker.Stop()
			if lost := errors.Is(context.Cause(ctx), redlock.ErrLockLost); lost && epoch != 0 && c.epoch() == epoch {
				c.contest.judge.fault("%s has lost epoch %d, and still leads", c.name, epoch)
			}
			return
		}
		if c.epoch() == epoch {
			lastLed = time.Now()
		} else if c.contest.judge.since(lastLed) > patienceWithWork {
			c.contest.judge.fault("%s works %v after it has lost epoch %d", c.name, patienceWithWork, epoch)
			lastLed = time.Now()
		}
	}
}

func (c *candidate) runElector(ctx context.Context) error {
	e, err := election.New(election.Config{
		Manager: c.manager, Namespace: namespace, Name: c.contest.name, Identity: c.name,
		LeaseDuration: c.contest.lease, RenewDeadline: c.contest.renew, RetryPeriod: c.contest.retry,
		ReleaseOnCancel: true, QuorumFencing: true, FenceFloor: c.contest.resource.floor, Logger: c.log.logger(),
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				epoch, _ := election.EpochFrom(ctx)
				c.work(ctx, epoch)
			},
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		return err
	}
	leads := e.Epoch
	c.leads.Store(&leads)
	return e.Run(ctx)
}

// runLeaderElectors starts a new LeaderElector when the last one has ended, like a program that is restarted.
func (c *candidate) runLeaderElectors(ctx context.Context) error {
	for ctx.Err() == nil {
		lock, err := resourcelock.New(resourcelock.Config{
			Manager: c.manager, Namespace: namespace, Name: c.contest.name, Identity: c.name,
			LeaseDuration: c.contest.lease, QuorumFencing: true, FenceFloor: c.contest.resource.floor, FastHandover: true,
			Logger: c.log.logger(),
		})
		if err != nil {
			return err
		}
		run, cancel := lock.Context(klog.NewContext(ctx, c.log.logger()))
		e, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
			Lock: lock, ReleaseOnCancel: true,
			LeaseDuration: c.contest.lease, RenewDeadline: c.contest.renew, RetryPeriod: c.contest.retry,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) { c.work(ctx, lock.Epoch()) },
				OnStoppedLeading: func() {},
			},
		})
		if err != nil {
			cancel()
			return err
		}
		leads := func() uint64 {
			if run.Err() != nil {
				return 0
			}
			return lock.Epoch()
		}
		c.leads.Store(&leads)
		e.Run(run)
		cancel()
	}
	return nil
}

// runLease holds a lease, and acquires it again after a loss.
func (c *candidate) runLease(ctx context.Context) error {
	l := c.manager.NewLock(c.contest.leaseKey(),
		redlock.WithExpiry(c.contest.lease), redlock.WithAutoRenew(c.contest.retry), redlock.WithRenewDeadline(c.contest.renew),
		redlock.WithQuorumFencing(c.contest.counterKey()), redlock.WithFenceFloor(c.contest.resource.floor),
		redlock.WithMetadata(c.name))
	leads := func() uint64 {
		if !l.Held() {
			return 0
		}
		return l.FencingToken()
	}
	c.leads.Store(&leads)
	for ctx.Err() == nil {
		if err := l.Lock(ctx); err != nil {
			if ctx.Err() == nil {
				return err // Lock waits for its turn, whatever happens to the servers
			}
			return nil
		}
		work, cancel := l.Context(ctx)
		c.work(work, l.FencingToken())
		cancel()
		if err := l.Unlock(context.Background()); err != nil {
			c.log.logger().Info("Released", "reason", err.Error())
		}
	}
	return nil
}
