package runs

import "time"

// Reason is the kind of a Problem, in one word. It is the label of a metric.
type Reason string

// Any reader of Redis can detect these reasons.
const (
	ReasonClock       Reason = "clock"
	ReasonSchedule    Reason = "schedule"
	ReasonInterrupted Reason = "interrupted"
	ReasonOverdue     Reason = "overdue"
	ReasonMissed      Reason = "missed"
	ReasonFailed      Reason = "failed"
)

// Only a replica that has the job can detect these reasons.
const (
	ReasonRedis      Reason = "redis"
	ReasonFenceFloor Reason = "fence-floor"
	ReasonLockDelay  Reason = "lock-delay"
	ReasonElection   Reason = "election"
	ReasonForgotten  Reason = "forgotten"
)

// Problem says why a job is not running as scheduled. The zero Problem says that all is well. Its text is the same on all replicas.
type Problem struct {
	Reason Reason
	Text   string
}

// Problem returns the job's Problem, which is zero if all is well.
func (s *Summary) Problem() Problem {
	if !s.Bad {
		return Problem{}
	}
	return Problem{s.Reason, s.Result}
}

// SetProblem replaces the job's Problem, unless p is zero.
func (s *Summary) SetProblem(p Problem) {
	if p != (Problem{}) {
		s.Reason, s.Result, s.Bad = p.Reason, p.Text, true
	}
}

const (
	// Tolerance is how late a run may be, or how far a clock ahead, before that is a Problem. It also allows for a lock delay.
	Tolerance = time.Minute

	tickLayout = "2006-01-02 15:04:05 -07:00"
)

func (s *Summary) findProblem(c Control, held uint64, now time.Time) Problem {
	isOverdue := func(due time.Time) bool { return !due.IsZero() && now.Sub(due) > Tolerance }
	switch {
	case !s.IsSuspended && s.IsScheduled() && s.Through.Sub(now) > Tolerance && s.Through.After(s.Since):
		return Problem{ReasonClock, "a clock is or was wrong: the ticks up to " + s.Through.Format(tickLayout) +
			" count as done, and will not run. Correct the clocks, and then reset the job with redlock forget"}
	case s.Fault != "":
		return Problem{ReasonSchedule, s.Fault}
	case s.LastOutcome() == Interrupted:
		return Problem{ReasonInterrupted, "interrupted: its process died, stopped or lost the lease"}
	case isOverdue(s.TickDue()):
		return Problem{ReasonOverdue, "overdue: " + s.explainOverdueTick(held)}
	case s.IsTriggered && !s.IsRunning && isOverdue(Latest(c.TriggeredAt, s.End)):
		return Problem{ReasonOverdue, "overdue: no replica has begun the run that was triggered at " + c.TriggeredAt.Format(tickLayout)}
	case s.LastMissed.After(s.Tick):
		return Problem{ReasonMissed, "missed the tick of " + s.LastMissed.Format(tickLayout)}
	case !s.RetryAt.IsZero():
		return Problem{ReasonFailed, "failed, with a retry at " + s.RetryAt.Format(tickLayout) + ": " + s.Error}
	case s.Outcome == Failed:
		return Problem{ReasonFailed, "failed: " + s.Error}
	default:
		return Problem{}
	}
}

func (s *Summary) explainOverdueTick(held uint64) string {
	switch tick := "the tick of " + s.FirstTick().Format(tickLayout); {
	case s.IsRunning:
		return tick + " waits for this run"
	case held != 0 && held != s.Fence:
		return tick + " waits for a holder of the lease that runs no job"
	default:
		return "no replica has begun " + tick
	}
}
