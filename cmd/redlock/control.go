package main

import (
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/control"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
)

const controlHelp = `

This works for jobs of the Go package cronjob, on all their replicas. Jobs of redlock run --once,
of robfig/cron and of gocron ignore it, and so do replicas of earlier releases. The Redis user
needs access to the keys {NAMESPACE/NAME}*.`

func newSuspendCommand(g *globals) *cobra.Command {
	return g.withJob(control.Suspend, &cobra.Command{
		Use:   "suspend NAME",
		Short: "Skip a job's ticks until it is resumed",
		Long: `Skip a job's ticks until redlock resume. They do not count as missed. A run in progress
finishes normally, unless redlock stop cancels it. Redis stores the suspension, so it survives a
deployment. Suspending a suspended job is not an error. The exit code is 1 for an unknown name,
an election, or a job that would ignore the request.` + controlHelp,
		Example: `  redlock suspend invoices -n billing`,
	})
}

func newResumeCommand(g *globals) *cobra.Command {
	return g.withJob(control.Resume, &cobra.Command{
		Use:        "resume NAME",
		Short:      "Resume a suspended job",
		SuggestFor: []string{"unsuspend", "unpause"},
		Long: `Undo redlock suspend. The job continues with its next tick, and does not catch up skipped ticks.
A job that its own program suspends, with Job.Suspend, stays suspended. Resuming a job that is
not suspended is not an error.` + controlHelp,
		Example: `  redlock resume invoices -n billing`,
	})
}

func newTriggerCommand(g *globals) *cobra.Command {
	return g.withJob(control.Trigger, &cobra.Command{
		Use:   "trigger NAME",
		Short: "Run a job now, between its ticks",
		Long: `Run a job on one replica now, or when the run in progress has finished, even if the job is
suspended. The schedule does not change. Several triggers before the run starts result in one run.

The command does not wait for the run: see redlock status or redlock history. The exit code is 1
for an unknown name, an election, or a job that would ignore the request.` + controlHelp,
		Example: `  redlock trigger invoices -n billing`,
	})
}

func newStopCommand(g *globals) *cobra.Command {
	return g.withJob(control.Stop, &cobra.Command{
		Use:   "stop NAME",
		Short: "Cancel a job's run in progress",
		Long: `Cancel a job's run in progress, on whichever replica runs it. Its result is "cancelled", and it
is neither taken over nor retried. A pending retry or trigger is withdrawn. Later ticks run
as usual: redlock suspend skips them.

The run's context is cancelled, and this command does not wait until the run has returned:
see redlock watch. It is not an error if nothing is running. The exit code is 1 for a job or a run
that would ignore the request.

For an election, use redlock step-down instead. Another candidate then takes over the work.` + controlHelp,
		Example: `  redlock stop invoices -n billing`,
	})
}

func newForgetCommand(g *globals) *cobra.Command {
	return g.withJob(control.Forget, &cobra.Command{
		Use:   "forget NAME",
		Short: "Delete a job's last run, history and requests",
		Long: `Delete a job's last run, history and requests. Use this for a job that was removed from its
program and has been overdue ever since. A few small keys stay, so that its fencing tokens and epochs
keep increasing if the name is used again.

A replica or a crontab that still has the job starts it as a new job, without any suspension.

This works for every kind of job. The exit code is 1 during a run or a lock delay, and for an
election or an unknown name. The Redis user needs the same permissions as a job in Go.`,
		Example: `  redlock forget invoices -n billing`,
		PreRun: func(cmd *cobra.Command, _ []string) {
			if !cmd.Flags().Changed("log-level") { // Taking the lease logs advice that is meant for candidates.
				g.level.Set(slog.LevelError)
			}
		},
	})
}

// withJob completes a command that sends a request to the job NAME.
func (g *globals) withJob(request control.Request, cmd *cobra.Command) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = cobra.ExactArgs(1), g.completeJob
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, n, err := g.openFor(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		defer c.Close()
		outcome, err := request.Send(cmd.Context(), c.Manager, n)
		if err != nil {
			return err
		}
		fmt.Fprint(cmd.OutOrStdout(), output.Line(n.Name+" "+outcome))
		return nil
	}
	return cmd
}
