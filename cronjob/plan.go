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
// decide moves Through forward, tick by tick. A tick that falls into a suspension is skipped. Any other tick becomes the Waiting tick. Only
// one tick can wait, so a tick that was waiting before is missed. decide works in three steps:
//
//  1. It applies the edits of the job, each at the time when it was made. Ticks before an edit belong to the former schedule, and
//     later ones to the new schedule, however late the record is written. See edits.go. If a newer replica has stored another
//     schedule, this replica follows that schedule for as long as the newer replica lives. See rollout.go.
//  2. It applies the latest Suspend or Resume in the same way. The result is the record that Status shows.
//  3. Unless this replica is running the job, it chooses a run. If the last run has no recorded end, it takes that run over or gives
//     it up. Otherwise it moves Through to the present, and begins the Waiting tick or a trigger, whichever came first, or else a retry.
//
// A plan takes effect only when the worker has stored the record. If the write fails, the worker calls decide again later, and the new plan
// starts from the same record. So each tick is accounted for exactly once.

// facts is all that decide knows.
type facts struct {
	// versions has the versions of the job, the oldest first. All but the first are edits that may not be stored yet.
	versions []version
	memory
	// obstacle says why the last attempt failed.
	obstacle runs.Problem
	// extension is the time that lock delays have added to the StartingDeadline.
	extension time.Duration

	identity      string
	leaseDuration time.Duration
	// epoch is 0 unless this replica holds the lease.
	epoch uint64
	// isRunning means that this replica is executing the run in the record.
	isRunning bool
	// isPolling means that this replica is not subscribed to the job's channel.
	isPolling bool
}

// job returns the latest version of the job.
func (f *facts) job() *version { return &f.versions[len(f.versions)-1] }

// plan is the result of decide.
type plan struct {
	// versions has the versions that the worker must keep for the next plan.
	versions []version

	// mustStore tells the worker to write record, which needs the lease.
	mustStore bool
	record    runs.LastRun
	// mustRun tells the worker to execute the run in record.
	mustRun bool
	// mustStop tells the worker to cancel its current run.
	mustStop bool

	// mustPublish tells the worker to write requests, which needs no lease.
	mustPublish bool
	requests    runs.Control

	// The worker logs these events once record is stored. See reportStored.
	missed      int
	abandoned   runs.Run
	hasReverted bool
	hadNoRecord bool

	// isFollowing means that the schedule of a newer replica is in force.
	isFollowing bool
	// due is when to call decide again. It is zero if the passing of time alone cannot change the plan.
	due time.Time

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
		p.due = l.followOrRevert(job, f.quietSince, f.answerTimeout())
		p.hasReverted = job.agrees(l.LastRun)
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
		p.mustStore = l.isChanged && !job.isAfter(f.record) // The record of a former job must stay until its run has ended.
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

// chooseRun begins the run that is due in l. If no run is due, it sets p.due.
func (p *plan) chooseRun(f facts, l *ledger, job *version) {
	if l.requests.Stops(l.LastRun) {
		l.cancelRun()
	}
	if l.Outcome == runs.Running {
		if ends := l.endOfBackoff(job, f.leaseDuration); l.now.Before(ends) {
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
		if !tick.IsZero() { // The due tick stays in Next, because formats before 11 would drop a Waiting tick.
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

// publish decides what to write without the lease: requests that Redis has lost, and the preview of a schedule that is not stored yet.
func (p *plan) publish(f facts, shown runs.LastRun, requests runs.Control, now time.Time) {
	stored := f.stored()
	kept := stored.Requests()
	p.requests = runs.Control{Suspension: requests.Suspension}
	// Only a trigger that still waits is restored. A replica that does not remember the run of an older trigger would repeat that run.
	if shown.Awaits(requests) {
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

// job returns the latest version of the job.
func (p *plan) job() *version { return &p.versions[len(p.versions)-1] }

var forgottenProblem = runs.Problem{
	Reason: runs.ReasonForgotten,
	Text:   "another replica has forgotten the job, so it has ended: Remove it, or Set it with a later Since",
}
