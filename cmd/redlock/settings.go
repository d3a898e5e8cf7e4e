package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"sigs.k8s.io/yaml"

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
		inherited := f.Name == "identity" && os.Getenv("REDLOCK_EPOCH") != "" // from an outer redlock run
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
	if !slices.Contains([]string{"namespace", "advertise"}, f.Name) { // their bytes count
		value = textfile.Trim(value)
	}
	if flags.Set(f.Name, value) != nil { // its error may contain a password
		return textfile.Invalid(source, value, f.Value.Type())
	}
	return nil
}

var (
	lineOfError    = regexp.MustCompile(`line \d+: `)
	settingName    = regexp.MustCompile(`^[A-Za-z_-]{1,30}$`)
	secondDocument = regexp.MustCompile(`(?ms)^\w.*^---\s.*^\w`)
)

// readConfig sets the flags that have no value yet from the configuration file. known also has those of other commands.
func readConfig(flags, known *pflag.FlagSet, file string) error {
	text, err := textfile.Read(file)
	if err != nil {
		return err
	}
	var settings map[string]json.RawMessage
	if err := yaml.UnmarshalStrict([]byte(text), &settings); err != nil { // it quotes the text
		return fmt.Errorf(`%sthe file is not a YAML object: write each setting once, as "name: value", without tabs`,
			cmp.Or(lineOfError.FindString(err.Error()), "line 1: "))
	}
	if secondDocument.MatchString(text) {
		return errors.New("the file has several YAML documents: remove the --- between the settings")
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		switch f := flags.Lookup(name); {
		case !settingName.MatchString(name):
			return errors.New(`a line does not begin with the name of a setting: write "name: value"`)
		case known.Lookup(name) == nil || name == "config":
			return fmt.Errorf("there is no setting %q: settings have the names of flags", name)
		case f != nil && !f.Changed:
			if err := setFromFile(flags, f, settings[name]); err != nil {
				return err
			}
		}
	}
	return nil
}

// setFromFile sets a flag to a value, or to each value of a list.
func setFromFile(flags *pflag.FlagSet, f *pflag.Flag, value json.RawMessage) error {
	var text string
	var list []json.RawMessage
	switch {
	case json.Unmarshal(value, &list) == nil && len(list) > 0:
		for _, one := range list {
			if err := setFromFile(flags, f, one); err != nil {
				return err
			}
		}
		return nil
	case bytes.ContainsAny(value[:1], "[{n"): // empty, an object, or null
		return textfile.Invalid(f.Name, "", f.Value.Type())
	case json.Unmarshal(value, &text) == nil:
		return set(flags, f, f.Name, text)
	case strings.HasPrefix(f.Value.Type(), "string"): // the text would not be as it was written: no is false in YAML
		return fmt.Errorf("the value of %s is a number or a boolean in YAML: write it in quotes", f.Name)
	default:
		return set(flags, f, f.Name, string(value))
	}
}
