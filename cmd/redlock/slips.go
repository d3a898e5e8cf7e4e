package main

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/textfile"
)

// Candidates whose names differ by a slip do not exclude each other, and nothing else would tell.

// checkName refuses a name or a namespace that nobody can have meant.
func checkName(what, name string) error {
	invisible := func(r rune) bool { return unicode.IsControl(r) || r == '\u200b' || r == '\ufeff' }
	if textfile.Trim(name) != name || strings.ContainsFunc(name, invisible) {
		return fmt.Errorf("%s is %+q: remove the white space, quotes or invisible characters, with which it is another election", what, name)
	}
	return nil
}

// checkValues refuses a flag that has taken the next flag for its value.
func checkValues(flags *pflag.FlagSet) (err error) {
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

// candidateKeys returns the keys of an election in which this process takes part.
func (g *globals) candidateKeys(name string) (candidate.Keys, error) {
	keys, err := candidate.NewKeys(g.namespace, name)
	if err = cmp.Or(err, checkName("NAME", name)); err != nil {
		return keys, usageError(err)
	}
	before, after, cut := strings.Cut(name, "/")
	switch {
	case !cut || before == "" || g.namespace != "" && g.namespace != before:
	case len(passwordsIn(name)) > 0: // The other warning would cut the password into parts that cannot be hidden.
		g.warn("NAME seems to contain a password, and is stored in Redis: the address of Redis belongs in REDLOCK_REDIS")
	default:
		g.warn(fmt.Sprintf("%q is another election than %q with -n %q: write it alike on all machines", name, after, before))
	}
	return keys, nil
}
