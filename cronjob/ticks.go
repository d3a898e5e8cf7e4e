package cronjob

import (
	"cmp"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// next returns the first tick after t, or the zero Time.
func (j *Job) next(t time.Time) time.Time {
	if next := j.Schedule.Next(t.Round(0).In(j.TimeZone)); next.After(t) {
		return next
	}
	return time.Time{}
}

// plan is what the holder of a job's lease has to do.
type plan struct {
	run        time.Time // the tick, or zero
	takeOver   bool      // run is the tick of the last run, which has no end
	abandon    bool      // that last run
	trigger    bool      // a triggered run begins
	skip       time.Time // the last of the ticks that are suspended, or zero
	missed     int
	lastMissed time.Time
}

// maxCounted bounds the missed ticks that are counted one by one.
const maxCounted = 10_000

// plan decides what follows r, whose next tick is known. Ticks before oldest are too late.
func (j *Job) plan(r runs.LastRun, oldest, now time.Time) (p plan) {
	miss := func() { p.missed, p.lastMissed, p.run = p.missed+1, p.run, time.Time{} }
	for tick := r.Next.In(j.TimeZone); !tick.IsZero() && !tick.After(now); tick = j.next(tick) {
		if !p.run.IsZero() {
			miss()
		}
		if gap := tick.Sub(p.lastMissed); p.missed == maxCounted && tick.Before(oldest) {
			tick = tick.Add((oldest.Sub(tick) - 1).Truncate(gap)) // keeps the phase of an interval
		}
		p.run = tick
	}
	if r.Outcome == runs.Running && !r.Unscheduled {
		outdated := !p.run.IsZero() && r.Tick.Before(oldest)
		if p.abandon = outdated || r.Takeovers() >= j.BackoffLimit; !p.abandon {
			return plan{run: r.Tick.In(j.TimeZone), takeOver: true}
		}
	}
	if !p.run.IsZero() && p.run.Before(oldest) {
		miss()
	}
	return p
}

// lastTick returns the last one that is due by p, or the zero Time.
func (p plan) lastTick() time.Time { return cmp.Or(p.run, p.lastMissed) }

// isAhead reports whether a knows more than b.
func isAhead(a, b runs.LastRun) bool {
	switch aRuns, bRuns := a.Outcome == runs.Running, b.Outcome == runs.Running; {
	case isRecreated(b, a):
		return true
	case isRecreated(a, b):
		return false
	case !a.Through.Equal(b.Through):
		return a.Through.After(b.Through)
	case !a.Tick.Equal(b.Tick):
		return false
	case aRuns && isFinal(b) || bRuns && isFinal(a):
		return bRuns
	case a.Attempt != b.Attempt:
		return a.Attempt > b.Attempt
	default:
		return bRuns && !aRuns
	}
}

// isFinal reports whether the tick of r needs no further run.
func isFinal(r runs.LastRun) bool { return r.Outcome != runs.Running && r.RetryAt.IsZero() }

// isRecreated reports whether a newcomer has made r because Redis had lost former, and no tick has passed in it since.
func isRecreated(r, former runs.LastRun) bool {
	return r.Outcome == "" && r.LastMissed.IsZero() && isSameJob(r, former) && r.Created.After(former.Created)
}

// isSameJob reports whether r is for the same job as former, and not for a later one with its name.
func isSameJob(r, former runs.LastRun) bool {
	return !former.Through.IsZero() && !r.Since.After(former.Through)
}
