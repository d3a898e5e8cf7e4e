package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/interrupt"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/settings"
)

const rootHelp = `Run a command on one machine at a time, and see who leads.

A subcommand that looks at or controls an election or a job also takes its NAME as alerts and logs
print it. "shop/orders" means "orders -n shop", unless an election has that very name, or another
namespace is set. run and sidecar take NAME as it is.

You can also set the shared flags, and those of run, sidecar and ui, as environment variables
or in a configuration file. For --password-file FILE, set REDLOCK_PASSWORD_FILE=FILE, or write the
line "password-file: FILE". Flags override variables, and variables override the file.

REDLOCK_REDIS and "redis" in the file take several addresses, separated by spaces or commas.
The file is YAML, and may use anchors and aliases. Write a name that looks like a number or a
boolean in quotes, as in: namespace: "2026"

Passwords come from REDLOCK_PASSWORD, from --password-file, or from the URL in
REDLOCK_REDIS or in the configuration file. They are refused on the command line, where
other users could read them, and are never logged.

If a password lands in the wrong argument, errors and logs show *** in its place. redlock
recognizes URLs, user:password@host and password=text, but cannot tell a password that stands
alone from a name. Results on standard output hide only the password of a URL among the arguments.

Control characters and invisible characters in a name or an identity never reach the terminal.
JSON and YAML escape them, and parse to the original text. A table shows a replacement character,
or a space for the line breaks and tabs in the error of a job.

redlock refuses input above these limits, with exit code 64:

  configuration file  1 MiB, 10,000 values and 16 levels, also with its aliases expanded
  a name or a flag    16 KiB, except for --redis
  --advertise         4 KiB
  names for ui        10,000
  doctor --samples    1,000,000`

const exitCodes = `
Exit codes:
  0         success
  1         any other failure; doctor: it found a problem
  64        wrong flags, arguments or settings
  65        the key does not belong to an election
  69        too few Redis nodes answer, or they keep refusing the lease of run --once
  75        run --once gave up, because another machine leads or --health-url does not pass
  79        run --once: the lease was lost while the command ran
  124       run --once: the command was ended at --time-limit
  126, 127  run: the command cannot be started, or does not exist
  128+n     signal n ended redlock or its command
  141       the pipe that redlock or its command wrote to was closed
  other     run: the exit code of the command
`

// newRootCommand returns the command with all its subcommands.
func newRootCommand(g *globals) *cobra.Command {
	root := &cobra.Command{
		Use:               "redlock",
		Short:             "Run a command on one machine at a time, and see who leads",
		Long:              rootHelp,
		Version:           version(),
		SilenceUsage:      true,
		SilenceErrors:     true,
		PersistentPreRunE: g.prepare,
	}
	g.addTo(root.PersistentFlags())
	root.SetFlagErrorFunc(settings.ShortenFlagError)
	completeFlag(root, "log-level", "error", "info", "debug")
	completeFlag(root, "log-format", "text", "json")
	root.AddCommand(
		newRunCommand(g), newSidecarCommand(g), newUICommand(g),
		newStatusCommand(g), newWatchCommand(g), newHistoryCommand(g), newStepDownCommand(g), newEpochCommand(g), newDoctorCommand(g),
		newSuspendCommand(g), newResumeCommand(g), newTriggerCommand(g), newStopCommand(g), newForgetCommand(g),
		newManCommand(),
	)
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", ".FlagUsagesWrapped 100") + exitCodes)
	return root
}

// execute runs the command line args and returns the exit code. An error is one line on stderr. signals may be nil.
func execute(ctx context.Context, signals *interrupt.Router, args []string, stdout, stderr io.Writer) int {
	g := &globals{stderr: interrupt.WatchPipe(output.HideInMessages(stderr, args)), signals: cmp.Or(signals, new(interrupt.Router))}
	root := newRootCommand(g)
	if slices.ContainsFunc(args, isNegation) {
		root.SuggestionsMinimumDistance = 1 // By default cobra takes "un" for a typo, and suggests the opposite command.
	}
	root.SetArgs(args)
	root.SetOut(output.HideInResults(stdout, args))
	root.SetErr(g.stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exit.OK
	}
	if !g.prepared { // Either cobra or prepare has refused the flags or the arguments.
		err = exit.UsageError(fmt.Errorf("%w (see %s --help)", err, cmd.CommandPath()))
	}
	if signalled := context.Cause(ctx); exit.IsStatus(signalled) && !exit.IsStatus(err) {
		err = signalled
	}
	if !exit.IsStatus(err) {
		fmt.Fprint(g.stderr, output.Line("redlock: "+output.OneLine(err.Error())))
	}
	return exit.Code(err)
}

func isNegation(word string) bool { return strings.HasPrefix(word, "un") }

// version returns the module's version, or the commit that the binary was built from.
func version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return fmt.Sprintf("%s (%s)", info.Main.Version, info.GoVersion)
}
