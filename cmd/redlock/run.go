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

Start this on several machines: one of them runs the command, and the others wait. When the
command ends or its machine dies, another machine runs it, again and again. With --once, for
cron, the command runs once.

All machines must write NAME and the namespace alike. White space, quotes or invisible characters
around them are refused. "prod/job" is another election than "job -n prod", and causes a warning.

The command gets three environment variables:

  REDLOCK_EPOCH     a number that grows with every run
  REDLOCK_LEASE     NAME with its namespace, such as prod/importer
  REDLOCK_IDENTITY  the name of this machine in redlock status

No lease can stop a write that is in progress when the lease ends. So send the epoch with every
write, and refuse a lower one than the highest so far.

Jobs:

--once is for jobs that several machines start at the same time. A machine skips the command
if a run on any machine began less than --within before redlock was started here, or later.
--within may be up to 30 days. With --within 0, every machine runs the command, one after the
other. Use a different NAME for each job.

A run counts if the command exited, with any exit code but 75 (EX_TEMPFAIL). If redlock had told
it to end, the run counts only with exit code 0. Otherwise the next machine runs the command.

--time-limit ends a run that takes too long, as at a step-down. The time counts from the start of
the command. The run counts, so no machine repeats it. It has failed, and the exit code is 124.

A machine that waits for the run of an earlier tick says so on standard error. When --wait has
passed, the exit code is 75 if another machine still leads, and 69 if Redis is away or refuses
the lease.

--no-wait implies --once. It also implies --within 0, unless --once or --within is given. After
a restart of Redis, a run may wait for one --lease-duration, even with --no-wait.

Priorities:

With --priority, the machine with the highest number runs the command. When it has been there
for --lease-duration, the command on another machine ends as after redlock step-down. That
would interrupt a job and run it again, so --once and --no-wait refuse a priority. If a variable
or the configuration file sets one, add --priority 0. A priority is a whole number from
-2147483648 to 2147483647.

How the command ends:

The lease is held until the command and all processes that it started have ended. Processes that
outlast the command get SIGTERM after a second, and SIGKILL after --grace. If the command had
exited by itself, a warning names them.

At a step-down only the command gets SIGTERM, so that it can end its own processes in order. What
outlasts it gets SIGTERM as above, or after five sixths of --grace if the command still runs. All
get SIGKILL when --grace has passed since the first SIGTERM.

If the lease cannot be renewed, all these processes get SIGTERM after two thirds of the lease's
duration, and SIGKILL before another machine can lead. If the lease was deleted, they are killed
when the next renewal fails. A short pause of redlock, as under a CPU limit, ends nothing.

The parent of the command, lease-watchdog, sends these signals. So they also come if redlock is
killed or stopped. If the watchdog is killed, redlock ends the command at once. If both are killed
at the same moment, Linux ends the command, but not the processes that it started. In a systemd
service or a container, all of them end.

redlock spares processes that the command did not start. Only if the watchdog is killed does it
also end other orphans that it has adopted and that are younger than the command.

On macOS the watchdog misses a process that has left the process group and whose parent has
ended. In a terminal on macOS, it misses every process whose parent has ended.

Signals and pipes:

The command uses the standard input, output and terminal of redlock, and gets its signals. These
are not passed on: SIGCHLD, SIGPIPE, SIGPROF, SIGTTIN, SIGTTOU, SIGURG, the signals 32 to 34, and
those of a fault, such as SIGSEGV and SIGABRT.

After SIGTERM, redlock exits when the command has ended. So it does after SIGINT, and if the
command exits within ten minutes of SIGQUIT. Without a terminal, the same holds if the command
exits with 0 after SIGWINCH. A command may also handle Ctrl-C, SIGQUIT or SIGWINCH and work on.
After a later step-down, redlock then waits for its next turn.

While redlock waits for its turn, SIGTERM, SIGINT and SIGQUIT end it. SIGHUP ends it only if it
runs in a terminal, and SIGWINCH never does.

In the foreground of a terminal, SIGINT, SIGQUIT and SIGWINCH reach the command directly, and are
not passed on again. So to end redlock from elsewhere, send SIGTERM. The first process of a
container always passes SIGQUIT and SIGWINCH on. Ctrl-Z stops both the command and redlock, so the
lease is not renewed meanwhile.

A closed pipe leaves no lease behind, and the command gets SIGPIPE as it would without redlock.
If redlock cannot write its log, it ends the command as after redlock step-down, releases the
lease, and exits with 141. With --once or --no-wait, the log is dropped instead, and the job goes
on. If the command fails while its standard output is a closed pipe, redlock exits with the
command's code instead of starting it again.`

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
	f.DurationVar(&o.Wait, "wait", 0, "with --once: how long to wait for another machine, and for Redis (default: for ever, and four lease durations for Redis)")
	f.BoolVar(&o.NoWait, "no-wait", false, "run the command once, or exit with 75 if another machine leads")
	f.StringVar(&o.Identity, "identity", "", "name of this machine in the election (default: its host name and random letters)")
	f.DurationVar(&o.LeaseDuration, "lease-duration", candidate.DefaultLeaseDuration, "time until another machine takes over from one that has died")
	f.Var(&o.Priority, "priority", settings.PriorityUsage)
	f.StringVar(&o.HealthURL, "health-url", "", settings.HealthUsage)
	f.BoolVar(&o.ProofOfDeath, "proof-of-death", false, "in a Pod: after a crash, end the term of this container's last start at once")
	f.DurationVar(&o.Grace, "grace", 30*time.Second, "time from SIGTERM to SIGKILL at a step-down or at --time-limit")
	f.DurationVar(&o.TimeLimit, "time-limit", 0, "with --once: end the command after this time, and count the run as failed (default: no limit)")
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
