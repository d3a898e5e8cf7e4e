package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/interrupt"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/runner"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/settings"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

const runHelp = `Run a command while this machine leads the election NAME.

Start this on several machines: one runs the command, and the others wait. Whenever the command
exits or its machine fails, another machine takes over. With --once, the command runs only once.

The command gets REDLOCK_LEASE (such as prod/importer), REDLOCK_IDENTITY (this machine's name in
redlock status) and REDLOCK_EPOCH, which increases with every run. A write can arrive after the
lease has ended, so send the epoch with every write, and reject one lower than the highest so far.

See also: redlock help cron, priorities, termination, signals or names.`

func newRunCommand(g *globals) *cobra.Command {
	var o runner.Options
	cmd := &cobra.Command{
		Use:   "run NAME [flags] -- COMMAND [ARGUMENT...]",
		Short: "Run a command while this machine leads",
		Long:  runHelp,
		Example: `  # a worker that runs on one machine at a time
  redlock run importer -- ./importer --verbose

  # in the crontab of three machines: one report a night
  0 3 * * *  /usr/local/bin/redlock run nightly --once --time-limit 1h -- /opt/report.sh

  # only if no other machine runs it
  redlock run migrate --no-wait -- ./migrate.sh || echo "exit code $?"`,
		Annotations: traits(isConfigurable, runsCommand),
		Args: func(cmd *cobra.Command, args []string) error {
			if err := settings.CheckValues(cmd.Flags()); err != nil {
				return err
			}
			if cmd.ArgsLenAtDash() != 1 || len(args) < 2 {
				return errors.New("give a name, two dashes and the command: redlock run NAME -- COMMAND")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Validate(); err != nil {
				return exit.UsageError(err)
			}
			if cmd.Flags().Changed("within") && !o.Once && !o.NoWait {
				return exit.UsageError(fmt.Errorf("--within is %v: it needs --once, without which the command runs again and again", o.Within))
			}
			if o.NoWait && !o.Once {
				o.Once = true
				if !cmd.Flags().Changed("within") {
					o.Within = 0 // --no-wait alone means a single run, not a job that several machines start.
				}
			}
			if o.Once && !cmd.Flags().Changed("log-level") { // cron sends all output by mail.
				g.level.Set(slog.LevelError)
			}
			serve := func(ctx context.Context) error { return g.runCommand(ctx, o, args[0], args[1:]) }
			if o.Once { // A job ends by itself, and matters more than its log.
				interrupt.CatchClosedPipes()
				return serve(cmd.Context())
			}
			return g.stderr.WhileOpen(cmd.Context(), serve)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&o.Once, "once", false, "run the command once, then exit with its code")
	f.DurationVar(&o.Within, "within", runner.DefaultWithin, "with --once: skip the command if a run began after redlock was started here, or less than this time before; 0: never skip")
	f.DurationVar(&o.Wait, "wait", 0, "with --once: how long to wait for another machine, and for Redis (default: forever, and four lease durations for Redis)")
	f.BoolVar(&o.NoWait, "no-wait", false, "run the command once, or exit with 75 if another machine leads")
	f.StringVar(&o.Identity, "identity", "", "name of this machine in the election (default: its host name and random letters)")
	f.DurationVar(&o.LeaseDuration, "lease-duration", candidate.DefaultLeaseDuration, "time until another machine takes over from one that has failed")
	f.Var(&o.Priority, "priority", settings.PriorityUsage)
	f.StringVar(&o.HealthURL, "health-url", "", settings.HealthUsage)
	f.BoolVar(&o.ProofOfDeath, "proof-of-death", false, "in a Pod: after a crash, end the term of this container's last start at once")
	f.DurationVar(&o.Grace, "grace", 30*time.Second, "time from SIGTERM to SIGKILL at a step-down or at --time-limit")
	f.DurationVar(&o.TimeLimit, "time-limit", 0, "with --once: stop the command after this time, and count the run as failed (default: no limit)")
	markForCron(f.Lookup("once"))
	markForCron(f.Lookup("no-wait"))
	return cmd
}

func (g *globals) runCommand(ctx context.Context, o runner.Options, name string, args []string) error {
	if _, err := g.candidateKeys(name); err != nil {
		return err
	}
	return runner.Run(ctx, runner.Config{
		Options: o, Namespace: g.namespace, Name: name, Args: args,
		RedisFlags: &g.redis, Signals: g.signals, Log: g.log, Stderr: g.stderr,
	})
}
