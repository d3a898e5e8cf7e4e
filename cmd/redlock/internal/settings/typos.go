package settings

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/internal/textfile"
)

// Candidates whose names differ by a slip do not exclude each other, and nothing else would tell.

// CheckName refuses a name or a namespace that nobody can have meant.
func CheckName(what, name string) error {
	invisible := func(r rune) bool { return unicode.IsControl(r) || r == '\u200b' || r == '\ufeff' }
	if textfile.Trim(name) != name || strings.ContainsFunc(name, invisible) {
		return fmt.Errorf("%s is %+q: remove the white space, quotes or invisible characters, which make it a different election", what, name)
	}
	return nil
}

// CheckValues refuses a flag that has taken the next flag for its value.
func CheckValues(flags *pflag.FlagSet) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		value := f.Value.String()
		name, _, _ := strings.Cut(value, "=")
		long, isLong := strings.CutPrefix(name, "--")
		switch {
		case f.Name == "namespace" && strings.HasPrefix(value, "-"):
			err = fmt.Errorf("--namespace is %q: -n needs a namespace; the -n of flock is --no-wait here", flagName.FindString(name))
		case isLong && flags.Lookup(long) != nil:
			err = fmt.Errorf("--%s is %q: give it a value before the next flag", f.Name, name)
		}
	})
	return err
}

var flagName = regexp.MustCompile(`^[\w-]*`)

// ShortenFlagError leaves out the parts of an error in which no password could be recognized: the rest of -aPASSWORD, and the
// pieces into which package time cuts a value.
func ShortenFlagError(_ *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	var invalid *pflag.InvalidValueError
	switch {
	case errors.As(err, &invalid) && output.HasPassword(invalid.GetValue()):
		return fmt.Errorf("--%s is %q: it must be of type %s", invalid.GetFlag().Name, invalid.GetValue(), invalid.GetFlag().Value.Type())
	case !errors.As(err, &unknown):
		return err
	case unknown.GetSpecifiedShortnames() != "":
		return fmt.Errorf("unknown shorthand flag: -%.1s", unknown.GetSpecifiedShortnames())
	default:
		return fmt.Errorf("unknown flag: --%s", flagName.FindString(unknown.GetSpecifiedName()))
	}
}
