package cronjob

import (
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// reported is what the log and Config.OnChange have been told of a job.
type reported struct {
	status shownState
	// loggedAt is when the last problem was logged, and loggedReason is its reason.
	loggedAt     time.Time
	loggedReason runs.Reason

	// followedThrough is the Through of the record for which reportOtherSchedule last logged.
	followedThrough time.Time
}

// shownState has the parts of a Status that can change without a notice from Redis.
type shownState struct {
	fence       uint64
	outcome     runs.Outcome
	next        int64
	isSuspended bool
	problem     runs.Problem
}

// report passes the status of a plan on to the metrics, the log and Config.OnChange.
func (w *worker) report(p plan) {
	s, before := p.status, w.reported.status
	now := shownState{s.Fence, s.Outcome, s.Next.UnixMilli(), s.IsSuspended, s.Problem()}
	w.counts.show(s)
	if w.reported.status = now; now != before {
		w.s.changes.add(w.job)
	}
	switch {
	case now.isSuspended && !before.isSuspended:
		w.log.Info("The job is suspended: its ticks are skipped")
	case before.isSuspended && !now.isSuspended:
		w.log.Info("The job is resumed")
	}
	w.reportProblem(s, now.problem.Reason != before.problem.Reason)
	w.reportOtherSchedule(p)
}

// isBlocking reports whether a job stands still for this reason. The other reasons are about runs, and are logged where they arise.
func isBlocking(reason runs.Reason) bool {
	switch reason {
	case runs.ReasonClock, runs.ReasonSchedule, runs.ReasonRedis, runs.ReasonFenceFloor, runs.ReasonLockDelay, runs.ReasonElection:
		return true
	default:
		return false
	}
}

func (w *worker) reportProblem(s *runs.Summary, isNew bool) {
	repeatAfter, cause := time.Hour, w.obstacles.err
	if s.Reason == runs.ReasonRedis || s.Reason == runs.ReasonFenceFloor {
		// These faults can come and go with each tick, so their return is no news.
		repeatAfter, isNew = time.Minute, s.Reason != w.reported.loggedReason
	} else {
		cause = errors.New(s.Result)
	}
	// A lock delay before the first run is normal for a new job.
	isExpected := s.Reason == runs.ReasonForgotten || s.Reason == runs.ReasonLockDelay && s.Outcome == ""
	switch {
	case isExpected && isNew:
		w.log.Info("The job does not run", "reason", s.Reason, "detail", s.Result)
	case !isExpected && isBlocking(s.Reason) && (isNew || time.Since(w.reported.loggedAt) >= repeatAfter):
		w.reported.loggedAt, w.reported.loggedReason = time.Now(), s.Reason
		w.log.Error(cause, "The job cannot run; retrying", "reason", s.Reason)
	}
}

var errOtherSchedule = errors.New("unless a deployment is changing it, give all replicas the same Schedule and TimeZone")

// reportOtherSchedule logs, once per tick, that this replica follows another replica's schedule. It stays silent for the first
// LeaseDuration, so that an edit can reach all replicas.
func (w *worker) reportOtherSchedule(p plan) {
	r, job, now := p.record, p.job(), w.s.now()
	isOld := now.Sub(r.ScheduledAt) >= w.s.cfg.LeaseDuration
	if p.isFollowing && isOld && !r.Through.Equal(w.reported.followedThrough) && !job.hasNextTick(r) {
		w.reported.followedThrough = r.Through
		w.log.Error(errOtherSchedule, "A newer replica has another schedule, which counts",
			"theirNextTick", r.Next, "theirZone", r.Zone, "ownNextTick", job.next(r.Through), "ownZone", job.zone(now))
	}
}

var (
	errTooLate     = errors.New("a later tick is due, or the StartingDeadline has passed")
	errTakenForNew = errors.New("a new replica treated the job as new, because Redis had lost its last run")
)

// reportStored logs the events that became final when the record of p was stored.
func (w *worker) reportStored(p plan) {
	if p.hadNoRecord {
		w.reportNoRecord(p.job(), p.record.Created)
	}
	if p.hasReverted {
		w.log.Info("No replica has the newer schedule any more: returning to that of this replica", "nextTick", p.record.Next)
	}
	if p.abandoned.Outcome != "" {
		w.reportFailure(errAbandoned, p.abandoned)
	}
	w.reportMissed(errTooLate, p.missed, p.record.LastMissed)
}

// reportNoRecord logs that Redis has no record of the job, and names the tick that may be lost. The message is no error, because a first
// deployment looks the same as a loss of data.
func (w *worker) reportNoRecord(job *version, created time.Time) {
	if !created.After(job.Since) {
		return // The record covers the whole life of the job.
	}
	log := w.log
	if tick := job.previous(created); !tick.IsZero() {
		log = log.WithValues("previousTick", tick)
	}
	log.Info("Redis has no record of the job, so it counts as new and catches up no earlier tick",
		"remedy", "if the job is not new, give Redis a volume, and use redlock trigger unless the previous tick has run")
}

func (w *worker) reportMissed(reason error, ticks int, latest time.Time) {
	if ticks > 0 {
		w.counts.missed.Add(int64(ticks))
		w.log.Error(reason, "Ticks were missed", "ticks", ticks, "latest", latest)
	}
}

func (w *worker) reportFailure(err error, r runs.Run) {
	w.counts.failed.Add(1)
	log := w.log
	if stack := runs.StackOf(err); stack != "" {
		log = log.WithValues("stack", stack)
	}
	if !r.RetryAt.IsZero() {
		log = log.WithValues("retryAt", r.RetryAt)
	}
	log.Error(err, "Run failed", "tick", r.Tick, "by", r.Identity)
}

func (w *worker) reportMissingRights() {
	w.s.askForRights.Do(func() {
		w.log.Info("The Redis user lacks permissions: jobs ignore suspend, resume, trigger and stop", "allow", "~{"+w.name+"}*")
	})
}
