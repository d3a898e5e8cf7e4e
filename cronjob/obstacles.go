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

// obstacles records why a worker's attempts fail, and when to retry. A successful attempt resets all fields.
type obstacles struct {
	err      error
	attempts int
	retryAt  time.Time
	// editedAt identifies the version of the job that the last attempt used.
	editedAt time.Time

	// delayEnds is the end of the lock delay by which the StartingDeadline has been extended so far.
	delayEnds  time.Time
	takenSince time.Time
	// otherHolder is the last observed holder of the lease that had recorded no run.
	otherHolder *candidate.Holder

	yield yield
}

func (o *obstacles) isRetrying() bool { return o.err != nil }

// isPausing reports whether it is too early for the next attempt. A notice or an edit ends the pause only if the worker waits for the
// lease. After any other error, the notice of the worker's own release would cause a busy loop.
func (o *obstacles) isPausing(p plan, hasNews bool) bool {
	isEdited := !p.job().at.Equal(o.editedAt)
	return time.Now().Before(o.retryAt) && !(isRefusal(o.err) && (hasNews || isEdited))
}

// isRefusal reports whether err only says that the lease is not free.
func isRefusal(err error) bool { return err == errBusy || candidate.IsContended(err) }

// recordAttempt records the result of an attempt. After an error, it adds the obstacle to the facts and sets the time of the retry.
func (w *worker) recordAttempt(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil {
		w.obstacles = obstacles{}
		w.update(func(f *facts) { f.obstacle, f.extension = runs.Problem{}, 0 })
		return
	}
	if candidate.IsClosed(err) {
		w.session.stop(err)
	}
	o := &w.obstacles
	obstacle, extension := w.explain(ctx, err), o.extendDeadline(redlock.DelayOf(err), shortPause(w.s.cfg.LeaseDuration))
	w.update(func(f *facts) { f.obstacle, f.extension = obstacle, f.extension+extension })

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

// extendDeadline returns how much a lock delay extends the StartingDeadline, beyond what earlier calls have returned. delay is the
// remaining time of the lock delay, or 0.
func (o *obstacles) extendDeadline(delay, margin time.Duration) time.Duration {
	now := time.Now()
	from, ends := runs.Latest(o.delayEnds, now), now.Add(delay+margin)
	if delay == 0 || !ends.After(from) {
		return 0
	}
	o.delayEnds = ends
	return ends.Sub(from)
}

// explain turns the error of an attempt into a Problem. Waiting for another replica's run is no Problem.
func (w *worker) explain(ctx context.Context, err error) runs.Problem {
	switch {
	case err == errBusy:
		return runs.Problem{}
	case redlock.DelayOf(err) > 0:
		return runs.Problem{Reason: runs.ReasonLockDelay, Text: "the run waits for the end of a lock delay, " +
			"because Redis has restarted, or is Volatile and does not know the job yet"}
	case candidate.IsContended(err):
		return w.findOtherHolder(ctx)
	case candidate.IsOfFenceFloor(err):
		return runs.Problem{Reason: runs.ReasonFenceFloor, Text: "Config.FenceFloor fails: see the log for the error"}
	default:
		return runs.Problem{Reason: runs.ReasonRedis, Text: "Redis is unavailable or rejects the job: see the log for the error"}
	}
}

// findOtherHolder returns a Problem if the lease stays with a holder that does not run the job, such as the leader of an election.
func (w *worker) findOtherHolder(ctx context.Context) runs.Problem {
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
	if o.otherHolder == nil || !h.SameTerm(*o.otherHolder) { // A new holder may be about to record its run.
		o.otherHolder = &h
		return runs.Problem{}
	}
	return runs.Problem{Reason: runs.ReasonElection, Text: fmt.Sprintf(
		"%q holds the lease of the job, and has recorded no run: if an election has the job's name, rename one of them", h.HolderIdentity)}
}
