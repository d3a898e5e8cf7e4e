package settings

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"
	yamltree "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"

	"github.com/ndyakov/go-redlock/internal/textfile"
)

var (
	lineOfError    = regexp.MustCompile(`line \d+: `)
	settingName    = regexp.MustCompile(`^[A-Za-z_-]{1,30}$`)
	secondDocument = regexp.MustCompile(`(?ms)^\w.*^---\s.*^\w`)
	markdownFence  = regexp.MustCompile("^\\s*(```|~~~)")
	// falseSpace matches a character that looks like a space, or like nothing, before the value of a line.
	falseSpace = regexp.MustCompile(`^[\w\s"'{-]*:?([^ \P{Zs}]|\p{Cf})`)
)

// ReadConfig sets the flags that have no value yet from the configuration file. known also has the flags of other commands.
func ReadConfig(flags, known *pflag.FlagSet, file string) error {
	text, err := textfile.Read(file)
	if err != nil {
		return err
	}
	settings, err := parseConfig(text)
	if err != nil {
		return cmp.Or(checkPasting(text), err)
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		switch f := flags.Lookup(name); {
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

// parseConfig returns the values of a configuration file by their names.
func parseConfig(text string) (settings map[string]json.RawMessage, err error) {
	var tree yamltree.Node // In this tree an alias is still a pointer, so checkExpansion can count without expanding.
	if err := yamltree.Unmarshal([]byte(text), &tree); err != nil {
		return nil, syntaxError(err)
	}
	if err := checkExpansion(&tree); err != nil {
		return nil, err
	}
	if err := yaml.UnmarshalStrict([]byte(text), &settings); err != nil {
		return nil, syntaxError(err)
	}
	if secondDocument.MatchString(text) {
		return nil, errors.New("the file has several YAML documents: remove the --- between the settings")
	}
	for name := range settings {
		if !settingName.MatchString(name) {
			return nil, errors.New(`a line does not begin with the name of a setting: write "name: value"`)
		}
	}
	return settings, nil
}

// syntaxError replaces an error of a YAML parser, because that error quotes the file, which may contain a password.
func syntaxError(err error) error {
	place := cmp.Or(lineOfError.FindString(err.Error()), "line 1: ")
	if strings.Contains(err.Error(), "exceeded max depth") {
		return fmt.Errorf("%sa value %w", place, errTooDeep)
	}
	return fmt.Errorf(`%sthe file is not a YAML object: write each setting once, as "name: value", without tabs`, place)
}

// checkPasting looks in a file that cannot be parsed for what a copy from a web page or a chat leaves behind. The error names it.
func checkPasting(text string) error {
	for i, content := range strings.Split(text, "\n") {
		if markdownFence.MatchString(content) {
			return fmt.Errorf("line %d is a Markdown code fence: remove it, and keep only the settings", i+1)
		}
		match := falseSpace.FindStringSubmatch(content)
		if match == nil {
			continue
		}
		r, _ := utf8.DecodeRuneInString(match[1])
		if r == '\u00a0' || r == '\u202f' {
			return fmt.Errorf("line %d has a no-break space (%U): replace it with an ordinary space", i+1, r)
		}
		return fmt.Errorf("line %d has an invisible character (%U): type the line again", i+1, r)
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
	case bytes.ContainsAny(value[:1], "[{n"): // The value is an empty list, an object, or null.
		return textfile.Invalid(f.Name, "", f.Value.Type())
	case json.Unmarshal(value, &text) == nil:
		return set(flags, f, f.Name, text)
	case strings.HasPrefix(f.Value.Type(), "string"): // The flag would not get the text as written: YAML reads no as false.
		return fmt.Errorf("the value of %s is a number or a boolean in YAML: write it in quotes", f.Name)
	default:
		return set(flags, f, f.Name, string(value))
	}
}
