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
of robfig/cron and of gocron do not obey it, nor do replicas of earlier releases. The Redis user
needs the rights to the keys {NAMESPACE/NAME}*.`

func newSuspendCommand(g *globals) *cobra.Command {
	return g.withJob(control.Suspend, &cobra.Command{
		Use:   "suspend NAME",
		Short: "Let a job skip its ticks until it is resumed",
		Long: `Let a job skip its ticks until redlock resume. They do not count as missed. A run that has
begun ends normally, unless redlock stop ends it. Redis keeps the suspension, so it outlasts a
deployment. It is no error if the job is suspended already. The exit code is 1 for an unknown
name, an election, and a job that does not obey.` + controlHelp,
		Example: `  redlock suspend invoices -n billing`,
	})
}

func newResumeCommand(g *globals) *cobra.Command {
	return g.withJob(control.Resume, &cobra.Command{
		Use:        "resume NAME",
		Short:      "End the suspension of a job",
		SuggestFor: []string{"unsuspend", "unpause"},
		Long: `End what redlock suspend has begun. The job goes on with its next tick, and catches nothing up.
A job that its own program suspends, with Job.Suspend, stays suspended. It is no error if the job
is not suspended.` + controlHelp,
		Example: `  redlock resume invoices -n billing`,
	})
}

func newTriggerCommand(g *globals) *cobra.Command {
	return g.withJob(control.Trigger, &cobra.Command{
		Use:   "trigger NAME",
		Short: "Let a job run now, between its ticks",
		Long: `Let one replica run a job now, or when the run in progress has ended, even if the job is
suspended. That moves no tick. Several triggers before the run begins give one run.

The command does not wait for the run: see redlock status or redlock history. The exit code is 1
for an unknown name, an election, and a job that does not obey.` + controlHelp,
		Example: `  redlock trigger invoices -n billing`,
	})
}

func newStopCommand(g *globals) *cobra.Command {
	return g.withJob(control.Stop, &cobra.Command{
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

func newForgetCommand(g *globals) *cobra.Command {
	return g.withJob(control.Forget, &cobra.Command{
		Use:   "forget NAME",
		Short: "Delete the last run, the history and the requests of a job",
		Long: `Delete the last run, the history and the requests of a job, such as one that was removed from its
program and is overdue ever since. A few small keys stay, so that its fencing tokens and epochs
keep growing if the name comes back.

A replica or a crontab that still has the job begins it anew, and a suspension has ended then.

This works for every kind of job. The exit code is 1 during a run or a lock delay, and for an
election or an unknown name. The Redis user needs the same rights as a job in Go.`,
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
