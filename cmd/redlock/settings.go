package main

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ndyakov/go-redlock/internal/textfile"
)

// settingsOf returns the flags that variables and the configuration file can set: the shared ones, and those of services.
func settingsOf(commands ...*cobra.Command) *pflag.FlagSet {
	settings := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, cmd := range commands {
		settings.AddFlagSet(cmd.Root().PersistentFlags())
		if slices.Contains([]string{"run", "sidecar", "ui"}, cmd.Name()) {
			settings.AddFlagSet(cmd.Flags())
		}
	}
	return settings
}

// readVariables sets flags from the environment unless the command line sets them.
func readVariables(flags *pflag.FlagSet) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		variable := textfile.Variable(f.Name)
		// An outer redlock run sets REDLOCK_IDENTITY for its command, and this process must not take that identity.
		inherited := f.Name == "identity" && os.Getenv("REDLOCK_EPOCH") != ""
		if value := os.Getenv(variable); !f.Changed && value != "" && err == nil && !inherited {
			err = set(flags, f, variable, value)
		}
	})
	return err
}

// otherVariables are passwords, those that run sets, and those that Kubernetes sets for a Service whose name begins with redlock.
var otherVariables = regexp.MustCompile(`^REDLOCK_((SENTINEL_)?PASSWORD|EPOCH|LEASE|VERSION)$|_PORT|_SERVICE_`)

// unknownVariables returns the variables that look like settings, and are none.
func unknownVariables(known *pflag.FlagSet) (unknown []string) {
	for _, entry := range os.Environ() {
		variable, _, _ := strings.Cut(entry, "=")
		name, ours := strings.CutPrefix(variable, "REDLOCK_")
		if ours && known.Lookup(strings.ToLower(strings.ReplaceAll(name, "_", "-"))) == nil && !otherVariables.MatchString(variable) {
			unknown = append(unknown, variable)
		}
	}
	return unknown
}

// set sets a flag to the value of a variable or of the file.
func set(flags *pflag.FlagSet, f *pflag.Flag, source, value string) error {
	if !slices.Contains([]string{"namespace", "advertise"}, f.Name) { // In these two values every byte counts.
		value = textfile.Trim(value)
	}
	if flags.Set(f.Name, value) != nil { // The error of Set may contain a password.
		return textfile.Invalid(source, value, f.Value.Type())
	}
	return nil
}
