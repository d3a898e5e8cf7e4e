package main

import "github.com/spf13/cobra"

// helpTopics returns the pages of redlock help that belong to no single subcommand, or that would hide the examples of redlock run.
func helpTopics() []*cobra.Command {
	return []*cobra.Command{
		{Use: "settings", Short: "Environment variables, the configuration file and size limits", Long: settingsHelp},
		{Use: "passwords", Short: "How to pass a password, and how it is hidden", Long: passwordsHelp},
		{Use: "names", Short: "How to write the name of an election or a job", Long: namesHelp},
		{Use: "exit-codes", Short: "The exit codes of all commands", Long: exitCodesHelp},
		{Use: "cron", Short: "Run a cron job on one machine with run --once", Long: cronHelp},
		{Use: "priorities", Short: "Prefer one machine with run --priority", Long: prioritiesHelp},
		{Use: "termination", Short: "How run stops its command and the child processes", Long: terminationHelp},
		{Use: "signals", Short: "How run handles signals, terminals and pipes", Long: signalsHelp},
	}
}

const settingsHelp = `You can also set the global flags, and those of run, sidecar and ui, as environment variables
or in a configuration file. For --password-file FILE, set REDLOCK_PASSWORD_FILE=FILE, or write the
line "password-file: FILE". Flags override variables, and variables override the file.

REDLOCK_REDIS and "redis" in the file take several addresses, separated by spaces or commas.
The file is YAML, and may use anchors and aliases. Quote a name that looks like a number or a
boolean, as in: namespace: "2026"

redlock rejects input above these limits, with exit code 64:

  configuration file  1 MiB, 10,000 values and 16 levels, even with its aliases expanded
  a name or a flag    16 KiB, except for --redis
  --advertise         4 KiB
  names for ui        10,000
  doctor --samples    1,000,000`

const passwordsHelp = `Passwords come from REDLOCK_PASSWORD, from --password-file, or from the URL in REDLOCK_REDIS or
in the configuration file. They are rejected on the command line, where other users could read
them, and are never logged.

If a password ends up in the wrong argument, errors and logs show *** in its place. redlock
recognizes URLs, user:password@host and password=text, but cannot tell a bare password from a
name. Results on standard output hide only the password of a URL among the arguments.`

const namesHelp = `All machines must spell NAME and the namespace the same way. White space, quotes or invisible
characters around them are rejected.

run and sidecar take NAME literally. For them, "prod/job" and "job -n prod" are different
elections, and the first form causes a warning.

The other commands also accept NAME as alerts and logs print it. "shop/orders" means
"orders -n shop", unless an election has exactly that name, or another namespace is set.

Control characters and invisible characters in a name or an identity never reach the terminal.
JSON and YAML escape them, and parse to the original text. A table shows a replacement character,
or a space for the line breaks and tabs in a job's error.`

const exitCodesHelp = `Exit codes:

  0         success
  1         any other failure; doctor: it found a problem
  64        invalid flags, arguments or settings
  65        the key does not belong to an election
  69        too few Redis nodes respond, or they keep refusing the lease of run --once
  75        run --once gave up, because another machine leads or --health-url does not pass
  79        run --once: the lease was lost while the command ran
  124       run --once: the command was stopped at --time-limit
  126, 127  run: the command cannot be started, or does not exist
  128+n     signal n terminated redlock or its command
  141       the pipe that redlock or its command wrote to was closed
  other     run: the command's exit code`

const cronHelp = `redlock run --once is for jobs that several machines start at the same time. A machine skips the
command if any machine has started a run since redlock started here, or less than --within
earlier. --within may be up to 30 days. With --within 0, every machine runs the command, one after
the other. Use a different NAME for each job.

A run counts as done if the command exited with any code but 75 (EX_TEMPFAIL). If redlock told it
to stop, the run counts only with exit code 0. Otherwise the next machine runs the command.

--time-limit stops a run that takes too long, in the same way as a step-down. The time counts from
the start of the command. The run fails with exit code 124, and no machine repeats it.

A machine that waits for the run of an earlier tick says so on standard error. When --wait has
passed, the exit code is 75 if another machine still leads, and 69 if Redis is unavailable or
refuses the lease.

--no-wait implies --once. It also implies --within 0, unless --once or --within is given. After
a Redis restart, a run may wait for one --lease-duration, even with --no-wait.`

const prioritiesHelp = `With redlock run --priority, the machine with the highest number runs the command. Once that
machine has been a candidate for --lease-duration, the current leader steps down. A priority is an
integer from -2147483648 to 2147483647.

A step-down would interrupt a job and run it again, so --once and --no-wait reject a priority. If
a variable or the configuration file sets one, add --priority 0.`

const terminationHelp = `redlock run holds the lease until the command and all processes that it started have exited.
Processes that outlive the command get SIGTERM after a second, and SIGKILL after --grace. If the
command exited on its own, a warning names them.

At a step-down only the command gets SIGTERM, so that it can stop its own processes gracefully.
The others get SIGTERM as above, or after five sixths of --grace if the command is still running.
All get SIGKILL when --grace has passed since the first SIGTERM.

If the lease cannot be renewed, all these processes get SIGTERM after two thirds of the lease
duration, and SIGKILL before another machine can lead. If the lease was deleted, they are killed
when the next renewal fails. A short pause of redlock, such as CPU throttling, stops nothing.

The command's parent, lease-watchdog, sends these signals, so they arrive even if redlock is
killed or stopped. If the watchdog is killed, redlock kills the command immediately. If both are
killed at the same moment, Linux kills the command, but not the processes that it started. A
systemd service or a container stops all of them.

redlock leaves alone processes that the command did not start. The exception is a killed watchdog:
redlock then also kills other orphans that it has adopted and that are younger than the command.

On macOS the watchdog misses a process that has left the process group and whose parent has
exited. In a terminal on macOS, it misses every process whose parent has exited.`

const signalsHelp = `The command of redlock run shares redlock's standard input, output and terminal, and receives its
signals. These are not forwarded: SIGCHLD, SIGPIPE, SIGPROF, SIGTTIN, SIGTTOU, SIGURG, the signals
32 to 34, and those that report a crash, such as SIGSEGV and SIGABRT.

After SIGTERM or SIGINT, redlock exits when the command has exited. It also exits if the command
exits within ten minutes of SIGQUIT. Without a terminal, the same applies if the command exits
with 0 after SIGWINCH. A command may also handle Ctrl-C, SIGQUIT or SIGWINCH and keep working.
After a later step-down, redlock then waits for its next turn.

While redlock waits for its turn, SIGTERM, SIGINT and SIGQUIT terminate it. SIGHUP terminates it
only in a terminal, and SIGWINCH never does.

In the foreground of a terminal, SIGINT, SIGQUIT and SIGWINCH reach the command directly, and are
not forwarded again. So to stop redlock from elsewhere, send SIGTERM. As PID 1 of a container,
redlock always forwards SIGQUIT and SIGWINCH. Ctrl-Z suspends both the command and redlock, so the
lease is not renewed meanwhile.

A closed pipe leaves no lease behind, and the command gets SIGPIPE as it would without redlock.
If redlock cannot write its log, it stops the command as at a step-down, releases the lease, and
exits with 141. With --once or --no-wait, the log is dropped instead, and the job continues. If
the command fails while its standard output is a closed pipe, redlock exits with the command's
code instead of restarting it.`
