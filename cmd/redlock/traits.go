package main

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A trait is a cobra annotation with which a subcommand or a flag tells the shared code how to treat it.
const (
	// Variables and the configuration file can set the subcommand's own flags.
	isConfigurable = "configurable"
	// The subcommand's arguments after NAME are a command, which gets all signals. Only the operating system limits their size.
	runsCommand = "runs-command"
	// The flag suggests that cron has started redlock, and cron mails every line of output.
	isForCron = "for-cron"
)

func traits(names ...string) map[string]string {
	annotations := make(map[string]string)
	for _, name := range names {
		annotations[name] = "true"
	}
	return annotations
}

func hasTrait(cmd *cobra.Command, name string) bool { return cmd.Annotations[name] != "" }

func markForCron(f *pflag.Flag) { f.Annotations = map[string][]string{isForCron: {"true"}} }

func isStartedByCron(flags *pflag.FlagSet) (is bool) {
	flags.VisitAll(func(f *pflag.Flag) { is = is || f.Changed && f.Annotations[isForCron] != nil })
	return is
}

// configurableFlags returns the flags that variables and the configuration file can set.
func configurableFlags(commands ...*cobra.Command) *pflag.FlagSet {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, cmd := range commands {
		flags.AddFlagSet(cmd.Root().PersistentFlags())
		if hasTrait(cmd, isConfigurable) {
			flags.AddFlagSet(cmd.Flags())
		}
	}
	return flags
}
