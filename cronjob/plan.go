package cronjob

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// One function, decide, says what a job has to do. It has no I/O and no clock. A worker reads Redis, asks decide, and carries the
// plan out.
//
// Redis keeps one record for each job, which only the holder of the job's lease writes. The record divides all ticks at the time
// Through. The ticks up to that time are accounted for: each has begun, was skipped in a suspension, or was reported as missed. Only
// the last of them may still be Waiting for its run. The record also has the tick that comes next, and so tells all replicas which
// schedule is in force.
//
// decide moves Through forward, one tick after the other. A tick that falls into a suspension is skipped. Any other tick becomes
// the Waiting one. There is only one of those, so the tick that it replaces is missed. decide works in three steps:
//
//  1. It applies the edits of the job, each at the time when it was made. Ticks before an edit belong to the former schedule, and
//     later ones to the new schedule, however late the record is written. See edits.go. If a newer replica has stored another
//     schedule, this replica follows that one for as long as the newer replica lives. See rollout.go.
//  2. It applies the latest Suspend or Resume in the same way. The result is the record that Status shows.
//  3. Unless this replica is running the job, it chooses a run. If the last run has no recorded end, it takes that one over or gives
//     it up. Otherwise it moves Through to the present, and begins the Waiting tick or a trigger, whichever came first, or else a retry.
//
// Nothing of this counts until the worker has stored the record. A worker that cannot store it asks again later, and gets a plan
// that begins from the same record. So each tick is accounted for exactly once.

// facts is all that decide knows.
type facts struct {
	versions []version // of the job, the oldest first; all but the first are edits that may not be stored yet
	memory
	obstacle runs.Problem  // that the last attempt has met
	excused  time.Duration // by lock delays, which do not count against the StartingDeadline

	identity      string
	leaseDuration time.Duration
	epoch         uint64 // of this replica's lease, or 0 without one
	isRunning     bool   // this replica is in the run of the record
	isPolling     bool   // this replica has no subscription to the channel of the job
}

// job returns its latest version.
func (f *facts) job() *version { return &f.versions[len(f.versions)-1] }

// plan is the result of decide.
type plan struct {
	versions []version // to keep

	mustStore bool // record, which needs the lease
	record    runs.LastRun
	mustRun   bool // the run of record
	mustStop  bool // the run that is in progress here

	mustPublish bool // requests, which needs no lease
	requests    runs.Control

	// To report once record is stored.
	missed      int
	abandoned   runs.Run
	hasReturned bool // to this replica's schedule
	hadNoRecord bool // neither Redis nor this replica knew the job

	isFollowing bool      // the schedule of a newer replica
	due         time.Time // when to ask again, or zero if only news can change the plan

	// status says why the job is not running as scheduled. The log, the metrics and Status all report it.
	status *runs.Summary
}

func decide(f facts, now time.Time) plan {
	p := plan{versions: mergeEdits(f.versions, f.record.Through)}
	job := &p.versions[len(p.versions)-1]
	if f.hasDeleted(job) {
		p.versions, p.status = p.versions[len(p.versions)-1:], &runs.Summary{}
		p.status.SetProblem(forgottenProblem)
		return p
	}

	l := openLedger(f, job, now)
	l.applyEdits(p.versions)
	if !job.agrees(l.LastRun) {
		p.due = l.followOrReturn(job, f.quietSince, f.answerTimeout())
		p.hasReturned = job.agrees(l.LastRun)
	}
	if p.isFollowing = !job.agrees(l.LastRun); !p.isFollowing {
		l.answer()
		l.applySuspension(job)
	}
	if !l.isChanged {
		p.versions = p.versions[len(p.versions)-1:]
	}
	shown := l.LastRun

	if f.isRunning {
		p.mustStop = f.requests.For(f.record).Stops(f.record)
		p.mustStore = l.isChanged && !job.isAfter(f.record) // the record of a former job is needed until its run has ended
	} else {
		p.chooseRun(f, &l, job)
		p.mustStore = l.isChanged
	}
	p.record, p.missed = l.LastRun, l.missed
	p.hadNoRecord = f.record == runs.LastRun{}
	p.publish(f, shown, l.requests, now)

	p.status = runs.NewSummary(f.stored().At(now).WithPreview(shown), l.requests, f.held, now)
	if p.isHeldUpBy(f.obstacle) {
		p.status.SetProblem(f.obstacle)
	}
	return p
}

// chooseRun lets l begin the run that is due, if there is one, and sets the time of the next.
func (p *plan) chooseRun(f facts, l *ledger, job *version) {
	if l.requests.Stops(l.LastRun) {
		l.cancelRun()
	}
	if l.Outcome == runs.Running {
		if ends := l.endOfPatience(job, f.leaseDuration); l.now.Before(ends) {
			p.due = ends
			return
		}
	}
	if l.Outcome == runs.Running && !l.Unscheduled {
		if l.mayTakeOver(job) {
			l.beginRun(l.Tick, job, f)
			p.mustRun = true
			return
		}
		l.finishRun(errAbandoned)
		p.abandoned = l.Run
	}

	before := *l
	var tick time.Time
	if !p.isFollowing {
		tick = l.passDueTicks(job)
	}
	switch p.mustRun = true; {
	case l.Awaits(l.requests) && (tick.IsZero() || l.requests.TriggeredAt.Before(tick)):
		if !tick.IsZero() { // it stays the Next tick, because formats before 11 would drop one that is Waiting
			*l = before
		}
		l.beginTriggeredRun(job, f)
	case !tick.IsZero():
		l.Waiting = time.Time{}
		l.beginRun(tick, job, f)
	case !l.RetryAt.IsZero() && !l.RetryAt.After(l.now):
		l.beginRun(l.Tick, job, f)
	default:
		p.mustRun, p.due = false, runs.Earliest(p.due, l.RetryAt)
		if !p.isFollowing {
			p.due = runs.Earliest(p.due, l.tickDue())
		}
	}
}

// publish decides what Redis must be told without the lease: requests that it has lost, and a schedule that cannot be stored yet.
func (p *plan) publish(f facts, shown runs.LastRun, requests runs.Control, now time.Time) {
	stored := f.stored()
	kept := stored.Requests()
	p.requests = runs.Control{Suspension: requests.Suspension}
	if shown.Awaits(requests) { // one that has had its run would get another from a replica that does not remember that
		p.requests.TriggeredAt = requests.TriggeredAt
	}
	isStoredInRun := f.isRunning && p.mustStore
	if f.obstacle.Reason == runs.ReasonLockDelay || f.record.Outcome == runs.Running && !isStoredInRun {
		p.requests.Preview = stored.PreviewOf(shown, now)
	}
	hasLostSuspension := requests.Suspension.IsOn != kept.Suspension.IsOn && requests.Suspension.ChangedAt.After(kept.Suspension.ChangedAt)
	hasLostTrigger := p.requests.TriggeredAt.After(kept.TriggeredAt)
	p.mustPublish = f.mayRequest && (p.requests.Preview != nil || hasLostSuspension || hasLostTrigger)
}

// isHeldUpBy reports whether an obstacle matters. An outage between two ticks does not, and nor does a lock delay that ends before
// the next run.
func (p *plan) isHeldUpBy(obstacle runs.Problem) bool {
	if obstacle.Reason == runs.ReasonLockDelay {
		return p.mustRun
	}
	return p.mustStore
}

// job returns its latest version.
func (p *plan) job() *version { return &p.versions[len(p.versions)-1] }

var forgottenProblem = runs.Problem{
	Reason: runs.ReasonForgotten,
	Text:   "another replica has forgotten the job, so it has ended: Remove it, or Set it with a later Since",
}
