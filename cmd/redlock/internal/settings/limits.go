package settings

import (
	"fmt"

	"github.com/spf13/pflag"
	yamltree "go.yaml.in/yaml/v3"
)

// The limits are far above any real use. They turn a wrong file or a runaway script into a quick refusal.
const (
	maxValueSize = 16 << 10 // A flag's value or a NAME may have this many bytes.
	maxNames     = 10_000

	// These limits apply to the configuration file with every alias replaced by its value.
	maxConfigSize   = 1 << 20
	maxConfigValues = 10_000
	maxConfigDepth  = 16
)

var errTooDeep = fmt.Errorf("is nested more than %d levels deep: write one value, or one list of values", maxConfigDepth)

// CheckSizes refuses flags and names that are too long.
func CheckSizes(flags *pflag.FlagSet, names []string) (err error) {
	if len(names) > maxNames {
		return fmt.Errorf("there are %d names: give at most %d", len(names), maxNames)
	}
	check := func(what, value string) {
		if len(value) > maxValueSize {
			err = fmt.Errorf("%s has %d bytes: shorten it to at most %d", what, len(value), maxValueSize)
		}
	}
	for i, name := range names {
		check(fmt.Sprint("argument ", i+1), name)
	}
	flags.VisitAll(func(f *pflag.Flag) { check("--"+f.Name, f.Value.String()) })
	return err
}

// checkExpansion refuses a YAML document that would be too large with its aliases replaced, without replacing them.
func checkExpansion(document *yamltree.Node) error {
	var total expansion
	for _, root := range document.Content {
		what := "the file"
		for i, n := range root.Content {
			if root.Kind == yamltree.MappingNode && i%2 == 0 {
				what = "a setting"
				if settingName.MatchString(n.Value) { // Any other text may be a password.
					what = n.Value
				}
			}
			if err := total.add(n, 0); err != nil {
				return fmt.Errorf("line %d: %s %w", n.Line, what, err)
			}
		}
	}
	return nil
}

// expansion counts what a document expands to. The limits also bound the work of counting.
type expansion struct{ size, values int }

func (e *expansion) add(n *yamltree.Node, depth int) error {
	if n.Kind == yamltree.AliasNode {
		n = n.Alias
	}
	e.size += len(n.Value)
	e.values++
	switch {
	case depth > maxConfigDepth: // This case also catches an alias within its own anchor.
		return errTooDeep
	case e.size > maxConfigSize:
		return fmt.Errorf("expands the file to more than %d MiB: use fewer aliases, or shorter values", maxConfigSize>>20)
	case e.values > maxConfigValues:
		return fmt.Errorf("expands the file to more than %d values: use fewer aliases, or shorter lists", maxConfigValues)
	}
	for _, child := range n.Content {
		if err := e.add(child, depth+1); err != nil {
			return err
		}
	}
	return nil
}
