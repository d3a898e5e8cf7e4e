package cronjob

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// A replica that fails Config.CanWork yields: it waits before each attempt to begin a run, so that a replica that can work comes
// first. Replicas do not know of each other, so the wait has an end. If the check fails everywhere, ticks run late and are not lost.

// maxYield is short enough that a run does not count as overdue while a replica yields.
const maxYield = runs.Tolerance / 2

// yield is the wait before one attempt. It begins again when another run has begun or ended.
type yield struct {
	lastRun runs.Run
	// until is zero unless the replica is waiting.
	until time.Time
}

// follows reports whether the wait has begun after the latest change of r.
func (y yield) follows(r runs.Run) bool {
	return !y.until.IsZero() && y.lastRun.Fence == r.Fence && y.lastRun.End.Equal(r.End)
}

// mustYield reports whether this replica still leaves the run of p to the others.
func (w *worker) mustYield(ctx context.Context, p plan) bool {
	y, f := &w.obstacles.yield, w.snapshot()
	err := w.s.canWork(ctx)
	if err != nil && !y.follows(f.record.Run) {
		wait := timeToYield(p, f.extension, w.s.wallTime())
		*y = yield{lastRun: f.record.Run, until: time.Now().Add(wait)}
		w.log.V(1).Info("Leaving the run to a replica that can work", "tick", p.record.Tick, "for", wait.String(), "reason", err.Error())
	}
	if err != nil && time.Now().Before(y.until) {
		return true
	}
	*y = yield{}
	return false
}

// timeToYield returns half of the time after which the tick of p would be missed, and at most maxYield.
func timeToYield(p plan, extension time.Duration, now time.Time) time.Duration {
	job, wait := p.job(), maxYield
	deadline := p.record.Tick.Add(job.StartingDeadline).Add(extension)
	for _, missedAt := range []time.Time{p.record.Next, deadline} {
		if left := missedAt.Add(job.offset).Sub(now); left > 0 {
			wait = min(wait, left/2)
		}
	}
	return wait
}

// gracePeriod returns how long runs may continue now that ctx has ended. A replica that cannot work hands them over at once.
func (s *Scheduler) gracePeriod(ctx context.Context) time.Duration {
	if err := s.canWork(context.WithoutCancel(ctx)); err != nil {
		s.cfg.Logger.Info("Stopping the jobs without a grace period: this replica cannot work", "reason", err.Error())
		return 0
	}
	return s.cfg.TerminationGracePeriod
}

func (s *Scheduler) canWork(ctx context.Context) error {
	if s.cfg.CanWork == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, shortPause(s.cfg.LeaseDuration))
	defer cancel()
	return s.cfg.CanWork(ctx)
}
