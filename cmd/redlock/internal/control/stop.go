package control

import (
	"context"
	"fmt"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// Stop ends the run in progress, and withdraws a waiting retry or trigger.
func Stop(ctx context.Context, t target) (string, error) {
	if err := t.checkObeys(ctx); err != nil {
		return "", err
	}
	hasTrigger, withdrawn := t.last.Awaits(t.control), ""
	if hasTrigger {
		withdrawn = "; its trigger is withdrawn"
	}
	if hasTrigger || !t.isRunByAnother() {
		if err := t.send(ctx, runs.Stop); err != nil {
			return "", fmt.Errorf("cannot stop %s: %w", t.name, err)
		}
	}
	switch isNews := !t.control.Stops(t.last); {
	case t.isRunByAnother():
		return "", fmt.Errorf("the run of %s on %s goes on, because %s%s", t.name, t.last.Identity, t.explainOtherRunner(), withdrawn)
	case t.isRunning() && isNews:
		return "is running on " + t.last.Identity + ", and that run is told to stop" + withdrawn, nil
	case t.isRunning():
		return "is running on " + t.last.Identity + ", and that run was told to stop already, but has not returned" + withdrawn, nil
	case isNews && !t.last.RetryAt.IsZero():
		return "is not running; its retry is withdrawn" + withdrawn, nil
	case isNews && t.last.IsUnfinished() && !t.last.Unscheduled:
		return "is not running; the run that was interrupted on " + t.last.Identity + " will not be taken over" + withdrawn, nil
	case hasTrigger:
		return "is not running" + withdrawn, nil
	default:
		return "is not running, so there is nothing to stop", nil
	}
}

// isRunByAnother reports whether a scheduler other than package cronjob has begun the run in progress. Between two ticks, such a run is
// marked Unscheduled. Another scheduler's run of a due tick clears ScheduledAt instead.
func (t target) isRunByAnother() bool {
	return t.isRunning() && (t.last.Unscheduled || t.isRedlockRun || t.record.ScheduledAt.IsZero())
}

func (t target) explainOtherRunner() string {
	if t.isSurelyRedlockRun() {
		return "redlock run --once started it, and does not accept requests: end it with redlock step-down"
	}
	return "robfig/cron, gocron or an earlier release started it, and does not accept requests: end it in that program"
}
