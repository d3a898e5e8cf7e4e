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

const rootHelp = `redlock uses Redis to run a command on one machine at a time.
It also shows and controls the elections and jobs of Go programs that use go-redlock.`

const rootExample = `  export REDLOCK_REDIS=redis.example.com:6379
  redlock run importer -- ./importer   # on every machine; only one runs it
  redlock status                       # shows which one`

const usageFooter = `
Use "redlock help TOPIC" for a help topic, such as settings or exit-codes.
`

// newRootCommand returns the command with all its subcommands.
func newRootCommand(g *globals) *cobra.Command {
	root := &cobra.Command{
		Use:               "redlock",
		Short:             "Run a command on one machine at a time, and see who leads",
		Long:              rootHelp,
		Example:           rootExample,
		Version:           version(),
		SilenceUsage:      true,
		SilenceErrors:     true,
		PersistentPreRunE: g.prepare,
	}
	g.addTo(root.PersistentFlags())
	root.SetFlagErrorFunc(settings.ShortenFlagError)
	completeFlag(root, "log-level", "error", "info", "debug")
	completeFlag(root, "log-format", "text", "json")
	addGroup(root, "Run a program:", newRunCommand(g), newSidecarCommand(g))
	addGroup(root, "Inspect:", newStatusCommand(g), newWatchCommand(g), newHistoryCommand(g), newUICommand(g), newDoctorCommand(g))
	addGroup(root, "Control an election:", newStepDownCommand(g), newEpochCommand(g))
	addGroup(root, "Control a job:", newSuspendCommand(g), newResumeCommand(g), newTriggerCommand(g), newStopCommand(g), newForgetCommand(g))
	root.AddCommand(newManCommand())
	root.AddCommand(helpTopics()...)
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", ".FlagUsagesWrapped 100") + usageFooter)
	return root
}

// addGroup adds subcommands that the help lists under one title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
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
		text := strings.TrimPrefix(output.OneLine(err.Error()), "redlock: ") // The library's errors have the same prefix.
		fmt.Fprint(g.stderr, output.Line("redlock: "+text))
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
