// Package output prints results as tables, JSON or YAML. It keeps passwords and control characters away from the terminal.
package output

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
)

// Format is the value of --output.
type Format string

// Formats are the valid values of a Format.
var Formats = []string{"table", "wide", "json", "yaml"}

// Validate returns a usage error for an unknown format.
func (f Format) Validate() error {
	if slices.Contains(Formats, string(f)) {
		return nil
	}
	return exit.UsageError(fmt.Errorf("--output is %q: it can be table, wide, json or yaml", f))
}

func (f Format) IsTable() bool { return f == "table" || f == "wide" }

// Write writes v as JSON or YAML. For the other formats it calls table, which writes columns that tabs separate.
func (f Format) Write(w io.Writer, v any, table func(w io.Writer, wide bool)) error {
	switch f {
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
		table(&text, f == "wide")
		_, err := io.WriteString(w, align(text.String()))
		return err
	}
}

// Line returns a line of text, or of a table with several cells. It replaces all characters that are not printable: everybody who can
// write to Redis chooses text that is shown here, and must not control the terminal or add lines.
func Line(cells ...any) string {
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

// JoinLines lets an error of several lines read as one. Unlike OneLine it leaves all other control characters for Line to show.
func JoinLines(text string) string { return strings.Trim(spacing.ReplaceAllString(text, " "), " ") }

// OneLine replaces all white space in a text with single spaces.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// Warn logs a warning at any log level.
func Warn(log logr.Logger, text string) {
	_ = logr.ToSlogHandler(log).Handle(context.Background(), slog.NewRecord(time.Now(), slog.LevelWarn, text, 0))
}
