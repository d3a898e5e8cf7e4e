package cronjob

import (
	"context"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// obstacles is what has kept a worker from the lease since it last had nothing to do.
type obstacles struct {
	delayed   time.Duration // by lock delays, which do not count against the StartingDeadline
	delayEnds time.Time

	takenSince time.Time
	stranger   candidate.Holder // that had recorded no run at the last look
}

// explain returns what to report about the error of a step. That is nil if the job only waits for a run.
func (w *worker) explain(ctx context.Context, err error) error {
	switch delay := redlock.DelayOf(err); {
	case err == nil || err == errBusy || ctx.Err() != nil:
		return nil
	case delay > 0:
		w.noteDelay(delay)
		return fmt.Errorf("a lock delay lasts for %v more, because Redis may have lost the lease of a run, as in a restart",
			delay.Round(time.Millisecond))
	case candidate.IsContended(err):
		return w.findStranger(ctx)
	default:
		return err
	}
}

func (w *worker) noteDelay(delay time.Duration) {
	o := &w.obstacles
	if now := time.Now(); o.delayEnds.Before(now) {
		o.delayEnds = now
	}
	if ends := time.Now().Add(delay + w.shortPause()); ends.After(o.delayEnds) {
		o.delayed, o.delayEnds = o.delayed+ends.Sub(o.delayEnds), ends
	}
}

// timeToRecord is ample for a replica that has the lease to record its run.
func (w *worker) timeToRecord() time.Duration { return 5 * w.shortPause() }

// findStranger returns an error if the lease has stayed with a holder that is not running the job.
func (w *worker) findStranger(ctx context.Context) error {
	o := &w.obstacles
	if o.takenSince.IsZero() {
		o.takenSince = time.Now()
	}
	if time.Since(o.takenSince) < w.timeToRecord() {
		return nil
	}
	h, err := w.redis.Holder(ctx)
	if err != nil || !h.Held() || h.Epoch != 0 && h.Epoch == w.known.Fence {
		return nil
	}
	if !o.stranger.Held() || !h.SameTerm(o.stranger) { // it may be about to record a run
		o.stranger = h
		return nil
	}
	return fmt.Errorf("%q holds the lease of the job, and has recorded no run: if an election has the job's name, rename one of them",
		h.HolderIdentity)
}

// noticeRestart lets a lock delay begin early, so that it has ended by the tick.
func (w *worker) noticeRestart(ctx context.Context, within time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	_ = w.s.inTurn(ctx, func() error { // the tick will meet the same error
		_, err := w.redis.Holder(ctx)
		return err
	})
}
