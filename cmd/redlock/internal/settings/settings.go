// Package settings completes flags from environment variables and the configuration file, and rejects values that are mistakes.
package settings

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/ndyakov/go-redlock/internal/textfile"
)

// ReadVariables sets flags from the environment unless the command line sets them.
func ReadVariables(flags *pflag.FlagSet) (err error) {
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

// UnknownVariables returns the variables that look like settings, and are none.
func UnknownVariables(known *pflag.FlagSet) (unknown []string) {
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
