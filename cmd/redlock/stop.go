package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/internal/runs"
)

func newStopCommand(g *globals) *cobra.Command {
	return g.withJob(stopRun, &cobra.Command{
		Use:   "stop NAME",
		Short: "End the run of a job that is in progress",
		Long: `End the run of a job that is in progress, on whichever replica. Its result is "cancelled", and it
is neither taken over nor retried. A retry or a trigger that waits is withdrawn. Later ticks run
as usual: redlock suspend skips them.

The run is told by the end of its context, and the command does not wait until it has returned:
see redlock watch. It is no error if nothing is running. The exit code is 1 for a job or a run
that does not obey.

This is not redlock step-down, which is for an election: there another candidate goes on with
the work.` + controlHelp,
		Example: `  redlock stop invoices -n billing`,
	})
}

func stopRun(ctx context.Context, t target) (string, error) {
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
	return t.isRunning() && (t.last.Unscheduled || isRedlockRun(t.holder) || t.record.ScheduledAt.IsZero())
}

func (t target) explainOtherRunner() string {
	if isRedlockRun(t.holder) {
		return "redlock run --once has begun it, which obeys no requests: end it with redlock step-down"
	}
	return "robfig/cron, gocron or an earlier release has begun it, which obeys no requests: end it in that program"
}
