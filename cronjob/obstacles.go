package cronjob

import (
	"context"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// obstacles is what a worker has met since its last attempt that succeeded.
type obstacles struct {
	err      error // of the last attempt
	attempts int
	retryAt  time.Time
	editedAt time.Time // the time of the version for which the last attempt was made

	delayEnds  time.Time // of the lock delay, as far as it is excused
	takenSince time.Time
	stranger   *candidate.Holder // that had recorded no run at the last look

	yield yield
}

func (o *obstacles) isRetrying() bool { return o.err != nil }

// isPausing reports whether it is too early for the next attempt. News and edits end the pause only of a worker that waits for the
// lease: after other errors, its own release would wake it again and again.
func (o *obstacles) isPausing(p plan, hasNews bool) bool {
	isEdited := !p.job().at.Equal(o.editedAt)
	return time.Now().Before(o.retryAt) && !(isRefusal(o.err) && (hasNews || isEdited))
}

// isRefusal reports whether err only says that the lease is not free.
func isRefusal(err error) bool { return err == errBusy || candidate.IsContended(err) }

// noteAttempt takes the result of an attempt. After an error it tells decide the obstacle, and begins a pause.
func (w *worker) noteAttempt(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil {
		w.obstacles = obstacles{}
		w.update(func(f *facts) { f.obstacle, f.excused = runs.Problem{}, 0 })
		return
	}
	if candidate.IsClosed(err) {
		w.session.stop(err)
	}
	o := &w.obstacles
	obstacle, excused := w.explain(ctx, err), o.excuse(redlock.DelayOf(err), shortPause(w.s.cfg.LeaseDuration))
	w.update(func(f *facts) { f.obstacle, f.excused = obstacle, f.excused+excused })

	p := w.plan()
	pause := backoff.Jittered(min(shortPause(w.s.cfg.LeaseDuration)<<min(o.attempts, 3), p.job().StartingDeadline/4))
	for _, bound := range []time.Duration{p.due.Sub(w.s.now()), redlock.DelayOf(err), time.Until(o.yield.until)} {
		if bound > 0 {
			pause = min(pause, bound)
		}
	}
	o.err, o.retryAt, o.editedAt = err, time.Now().Add(pause), p.job().at
	o.attempts++
}

// excuse takes the rest of a lock delay, or 0. It returns by how much that outlasts what has been excused before.
func (o *obstacles) excuse(delay, margin time.Duration) time.Duration {
	now := time.Now()
	from, ends := runs.Latest(o.delayEnds, now), now.Add(delay+margin)
	if delay == 0 || !ends.After(from) {
		return 0
	}
	o.delayEnds = ends
	return ends.Sub(from)
}

// explain returns the obstacle that an attempt has met. There is none if the job only waits for a run.
func (w *worker) explain(ctx context.Context, err error) runs.Problem {
	switch {
	case err == errBusy:
		return runs.Problem{}
	case redlock.DelayOf(err) > 0:
		return runs.Problem{Reason: runs.ReasonLockDelay, Text: "the run waits for the end of a lock delay, " +
			"because Redis has restarted, or is Volatile and does not know the job yet"}
	case candidate.IsContended(err):
		return w.findStranger(ctx)
	case candidate.IsOfFenceFloor(err):
		return runs.Problem{Reason: runs.ReasonFenceFloor, Text: "Config.FenceFloor fails: the log has its error"}
	default:
		return runs.Problem{Reason: runs.ReasonRedis, Text: "Redis is away or refuses the job: the log has its error"}
	}
}

// findStranger returns an obstacle if the lease has stayed with a holder that is not running the job.
func (w *worker) findStranger(ctx context.Context) runs.Problem {
	o := &w.obstacles
	if o.takenSince.IsZero() {
		o.takenSince = time.Now()
	}
	if time.Since(o.takenSince) < timeToRecord(w.s.cfg.LeaseDuration) {
		return runs.Problem{}
	}
	h, err := w.redis.Holder(ctx)
	if err != nil || !h.Held() || h.Epoch != 0 && h.Epoch == w.snapshot().record.Fence {
		return runs.Problem{}
	}
	if o.stranger == nil || !h.SameTerm(*o.stranger) { // it may be about to record a run
		o.stranger = &h
		return runs.Problem{}
	}
	return runs.Problem{Reason: runs.ReasonElection, Text: fmt.Sprintf(
		"%q holds the lease of the job, and has recorded no run: if an election has the job's name, rename one of them", h.HolderIdentity)}
}
