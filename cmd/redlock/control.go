package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/internal/runs"
)

const controlHelp = `

This works for jobs of the Go package cronjob, on all their replicas. Jobs of redlock run --once,
of robfig/cron and of gocron do not obey it, nor do replicas of earlier releases. The Redis user
needs the rights to the keys {NAMESPACE/NAME}*.`

func newSuspendCommand(g *globals) *cobra.Command {
	return g.withJob(suspend, &cobra.Command{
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
	return g.withJob(resume, &cobra.Command{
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
	return g.withJob(trigger, &cobra.Command{
		Use:   "trigger NAME",
		Short: "Let a job run now, between its ticks",
		Long: `Let one replica run a job now, or when the run in progress has ended, even if the job is
suspended. That moves no tick. Several triggers before the run begins give one run.

The command does not wait for the run: see redlock status or redlock history. The exit code is 1
for an unknown name, an election, and a job that does not obey.` + controlHelp,
		Example: `  redlock trigger invoices -n billing`,
	})
}

// request asks something of a job, and says what has happened. The text follows the job's name.
type request func(context.Context, target) (outcome string, err error)

// withJob completes a command that sends a request to the job NAME.
func (g *globals) withJob(send request, cmd *cobra.Command) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = cobra.ExactArgs(1), g.completeJob
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, n, err := g.openFor(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		defer c.Close()
		t := target{namespace: n.Namespace, name: n.Name, keys: n.Keys(), manager: c.Manager}
		if err := t.read(cmd.Context()); err != nil {
			return err
		}
		outcome, err := send(cmd.Context(), t)
		if err != nil {
			return err
		}
		fmt.Fprint(cmd.OutOrStdout(), line(t.name+" "+outcome))
		return nil
	}
	return cmd
}

func suspend(ctx context.Context, t target) (string, error) {
	if err := t.checkObeys(ctx); err != nil {
		return "", err
	}
	if err := t.send(ctx, runs.Suspend); err != nil {
		return "", fmt.Errorf("cannot suspend %s: %w", t.name, err)
	}
	switch {
	case t.control.Suspension.IsOn:
		return "is suspended already", nil
	case t.last.Suspend:
		return "is suspended already by its program, and now also until redlock resume", nil
	case t.isRunning():
		return "is suspended; the run on " + t.last.Identity + " ends normally", nil
	default:
		return "is suspended", nil
	}
}

func resume(ctx context.Context, t target) (string, error) {
	wasSuspended := t.control.Suspension.IsOn
	if !wasSuspended { // A suspension can always be ended, even if Redis has lost the last run.
		if err := t.checkIsJob(ctx); err != nil {
			return "", err
		}
	}
	if err := t.send(ctx, runs.Resume); err != nil {
		return "", fmt.Errorf("cannot resume %s: %w", t.name, err)
	}
	switch {
	case t.last.Suspend:
		return "stays suspended, because its program sets Job.Suspend: change it there", nil
	case wasSuspended:
		return "is resumed, and goes on with its next tick", nil
	default:
		return "is not suspended", nil
	}
}

func trigger(ctx context.Context, t target) (string, error) {
	if err := t.checkObeys(ctx); err != nil {
		return "", err
	}
	if err := t.send(ctx, runs.Trigger); err != nil {
		return "", fmt.Errorf("cannot trigger %s: %w", t.name, err)
	}
	switch {
	case t.last.Awaits(t.control):
		return "is triggered already; both triggers give one run", nil
	case t.isRunning():
		return "is triggered, and waits for the run in progress on " + t.last.Identity, nil
	default:
		return "is triggered", nil
	}
}
