package shards

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

// ErrReassigned is the cancellation cause of Work's context, together with election.ErrStopping, when the shard moves to another member.
var ErrReassigned = errors.New("shard is reassigned to another member")

// shardElection is this member's part in the election of one shard. Its plain fields belong to the goroutine of Member.Run.
type shardElection struct {
	m       *Member
	shard   int
	elector *election.Elector

	stop  context.CancelCauseFunc // stop is nil when the elector does not run.
	begun time.Time               // The elector last began to run, or could begin to acquire its lease, at this time.
	ended chan error              // ended gets what the elector returns.
	left  time.Time               // end was called at this time. It is zero unless the elector still runs after that.
	led   time.Time               // This member was last seen to lead the shard at this time.

	// assigned holds the context of Work from the return of OnAssigned to the call of OnRevoked.
	assigned chan context.Context
	working  atomic.Bool // Work has not returned.
}

func newShardElection(m *Member, shard int) (*shardElection, error) {
	c := &shardElection{m: m, shard: shard, assigned: make(chan context.Context, 1)}
	cfg := m.cfg.election(shard)
	cfg.Callbacks.OnStartedLeading = c.lead
	cfg.Callbacks.OnStoppedLeading = c.stopped
	if m.cfg.FenceFloor != nil {
		cfg.FenceFloor = c.fenceFloor
	}
	var err error
	c.elector, err = election.New(cfg)
	return c, err
}

// begin joins the election until end is called. The context of Work has the values of ctx.
func (c *shardElection) begin(ctx context.Context) {
	ctx, c.stop = context.WithCancelCause(context.WithoutCancel(ctx))
	c.ended, c.begun = make(chan error, 1), time.Now()
	go func(ended chan<- error) {
		ended <- c.elector.Run(ctx)
		notify(c.m.wake)
	}(c.ended)
}

// end ends Work with this cause, and then leaves the election.
func (c *shardElection) end(cause error) {
	c.left = time.Now()
	c.stop(cause)
}

// reap returns the error of the elector if it has ended.
func (c *shardElection) reap() error {
	if c.stop == nil {
		return nil
	}
	select {
	case err := <-c.ended:
		c.stop(nil)
		c.stop, c.left = nil, time.Time{}
		return err
	default:
		return nil
	}
}

// restartWaitIfHeld restarts the time that this member gets to acquire the lease, if the lease has a holder. The member has to wait for
// that lease, even if the holder has died.
func (c *shardElection) restartWaitIfHeld() {
	if holder, _ := c.elector.Leader(); holder != "" {
		c.begun = time.Now()
	}
}

func (c *shardElection) isRunning() bool { return c.stop != nil }

// isMoving reports whether end was called, and the elector still runs.
func (c *shardElection) isMoving() bool { return !c.left.IsZero() }

// isLeading reports whether this member leads the shard. It is safe for concurrent use.
func (c *shardElection) isLeading() bool { return c.elector.IsLeader() }

// isBusy reports whether Work still runs although the shard is lost. It is safe for concurrent use.
func (c *shardElection) isBusy() bool { return c.working.Load() && !c.isLeading() }

// lead is OnStartedLeading of the election.
func (c *shardElection) lead(ctx context.Context) {
	c.working.Store(true)
	defer notify(c.m.wake)
	defer c.working.Store(false)
	notify(c.m.wake)

	epoch := candidate.From(ctx).Epoch // EpochFrom would warn a program that needs no epoch.
	log := c.m.logger.WithValues("shard", c.shard, "epoch", epoch)
	log.V(1).Info("Shard assigned")
	c.onAssigned(ctx)

	err := c.m.cfg.Work(ctx, c.shard)
	if errors.Is(context.Cause(ctx), election.ErrLost) {
		log.Info("Shard lost")
	}
	switch {
	case err == nil:
	case ctx.Err() == nil:
		c.m.failures.record(c.shard)
		log.Error(err, "Work failed; releasing the shard for one RetryPeriod")
		_ = c.elector.StepDown(ctx) // StepDown must return when ctx ends, because the term waits for this function.
	case !errors.Is(err, context.Canceled) && !errors.Is(err, context.Cause(ctx)):
		log.Error(err, "Work failed after its context had ended")
	}
}

func (c *shardElection) fenceFloor(ctx context.Context) (uint64, error) {
	floor, err := c.m.cfg.FenceFloor(ctx, c.shard)
	if err != nil && !errors.Is(ctx.Err(), context.Canceled) { // A timeout of FenceFloor also ends ctx, and counts as a failure.
		c.m.failures.record(c.shard)
	}
	return floor, err
}

func (c *shardElection) onAssigned(ctx context.Context) {
	defer func() { c.assigned <- ctx }()
	if c.m.cfg.OnAssigned != nil {
		c.m.cfg.OnAssigned(c.shard)
	}
}

// stopped is OnStoppedLeading of the election.
func (c *shardElection) stopped() {
	if ctx := <-c.assigned; errors.Is(context.Cause(ctx), election.ErrSteppedDown) && !errors.Is(context.Cause(ctx), election.ErrUnhealthy) {
		c.m.failures.record(c.shard) // Somebody wants another member to lead the shard.
	}
	if c.m.cfg.OnRevoked != nil {
		c.m.cfg.OnRevoked(c.shard)
	}
	notify(c.m.wake)
}
