package main

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
)

// output is the format in which a command prints its result.
type output struct{ format string }

func (o *output) addTo(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&o.format, "output", "o", "table", "table, wide, json or yaml")
	completeFlag(cmd, "output", "table", "wide", "json", "yaml")
}

func (o *output) validate() error {
	if slices.Contains([]string{"table", "wide", "json", "yaml"}, o.format) {
		return nil
	}
	return usageError(fmt.Errorf("--output is %q: it can be table, wide, json or yaml", o.format))
}

func (o *output) isTable() bool { return o.format == "table" || o.format == "wide" }

// write writes v as JSON or YAML. For the other formats it calls table, which writes columns that tabs separate.
func (o *output) write(w io.Writer, v any, table func(w io.Writer, wide bool)) error {
	switch o.format {
	case "json":
		e := json.NewEncoder(escaping{w})
		e.SetIndent("", "  ")
		return e.Encode(v)
	case "yaml":
		object, err := json.Marshal(v)
		if err != nil {
			return err
		}
		return writeYAML(w, object)
	default:
		var text strings.Builder
		table(&text, o.format == "wide")
		_, err := io.WriteString(w, align(text.String()))
		return err
	}
}

// line returns a line of text, or of a table with several cells. It replaces all characters that are not printable: everybody who can
// write to Redis chooses text that is shown here, and must not control the terminal or add lines.
func line(cells ...any) string {
	texts := make([]string, len(cells))
	for i, c := range cells {
		texts[i] = strings.Map(func(r rune) rune {
			if unicode.IsPrint(r) {
				return r
			}
			return unicode.ReplacementChar
		}, fmt.Sprint(c))
	}
	return strings.Join(texts, "\t") + "\n"
}

var spacing = regexp.MustCompile(`(\r?\n|[\t ])+`)

// joinLines lets an error of several lines read as one. Unlike oneLine it leaves all other control characters for line to show.
func joinLines(text string) string { return strings.Trim(spacing.ReplaceAllString(text, " "), " ") }
