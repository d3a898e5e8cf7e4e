package output

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// A URL with a password can land in any argument, and cobra, package net and others quote what they refuse. So passwords are
// removed where text leaves the process.

const hidden = "***"

var (
	// passwordInURL also matches in a quoted text, and never reaches beyond its closing quote.
	passwordInURL   = regexp.MustCompile(`(://[^\s:/"\\]*:)(?:[^\s"\\]|\\.)+@`)
	urlWithPassword = regexp.MustCompile(`(?s)://[^:/]*:.+@`)
	namedPassword   = regexp.MustCompile(`(?is)((?:password|passwd|pass|pwd|secret|token)=)(.+)`)
)

// hiding writes text without passwords. It needs each message in one Write.
type hiding struct {
	io.Writer
	hide func(string) string
}

func (h hiding) Write(text []byte) (int, error) {
	if _, err := io.WriteString(h.Writer, h.hide(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}

// HideInMessages is for errors and logs. It hides whatever may be a password in the arguments and the variables, and that of any
// other URL, such as one from the configuration file.
func HideInMessages(w io.Writer, args []string) io.Writer {
	variables := slices.DeleteFunc(os.Environ(), func(entry string) bool { return !strings.HasPrefix(entry, "REDLOCK_") })
	known := newHider(slices.Concat(args, variables))
	return hiding{w, func(text string) string {
		return passwordInURL.ReplaceAllString(known.Replace(text), "${1}"+hidden+"@")
	}}
}

// HideInResults hides only the passwords of URLs among the arguments, because scripts need all other text as it is.
func HideInResults(w io.Writer, args []string) io.Writer {
	urls := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return !urlWithPassword.MatchString(arg) })
	return hiding{w, newHider(urls).Replace}
}

// password is a secret with the text next to it, without which a short one would match everywhere.
type password struct{ before, secret, after string }

// HasPassword reports whether a text seems to contain a password.
func HasPassword(text string) bool { return len(passwordsIn(text)) > 0 }

// passwordsIn returns what may be a password in scheme://user:password@host, user:password@host and password=text.
func passwordsIn(text string) (found []password) {
	if at := strings.LastIndex(text, "@"); at >= 0 {
		credentials := text[:at]
		_, afterScheme, isURL := strings.Cut(credentials, "://")
		if isURL {
			credentials = afterScheme
		}
		if _, secret, _ := strings.Cut(credentials, ":"); secret != "" {
			found = append(found, password{"", secret, "@"})
		} else if isURL && credentials != "" { // The URL may have a password without its colon.
			found = append(found, password{"/", credentials, "@"})
		}
	}
	if match := namedPassword.FindStringSubmatch(text); match != nil {
		// Only the end is trimmed, because the secret must follow its name as it does in the text.
		secret := strings.TrimRight(strings.TrimRightFunc(match[2], unicode.IsSpace), `"'`)
		found = append(found, password{match[1], secret, ""})
	}
	return found
}

// newHider returns a Replacer for the passwords in texts.
func newHider(texts []string) *strings.Replacer {
	replacements := make(map[string]string)
	for _, text := range texts {
		for _, p := range passwordsIn(text) {
			for _, inError := range spellings(p.before + p.secret + p.after) {
				for _, inLog := range spellings(inError) {
					replacements[inLog] = p.before + hidden + p.after
				}
			}
		}
	}
	longestFirst := func(a, b string) int { return cmp.Compare(len(b), len(a)) } // One password may begin with another.
	var pairs []string
	for _, old := range slices.SortedFunc(maps.Keys(replacements), longestFirst) {
		pairs = append(pairs, old, replacements[old])
	}
	return strings.NewReplacer(pairs...)
}

// spellings returns the forms that a text takes in an error, a log or a table.
func spellings(text string) []string {
	inQuotes := func(quoted string) string { return quoted[1 : len(quoted)-1] }
	asJSON, _ := json.Marshal(text) // Marshal accepts every string.
	all := []string{
		text, OneLine(text), strings.TrimSuffix(Line(text), "\n"),
		inQuotes(strconv.Quote(text)), inQuotes(strconv.QuoteToASCII(text)), inQuotes(string(asJSON)),
		inJSONLog(text),
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// inJSONLog returns a text as package slog writes it, which escapes other characters than package json.
func inJSONLog(text string) string {
	var line strings.Builder
	_ = slog.NewJSONHandler(&line, nil).Handle(context.Background(), slog.Record{Message: text}) // A Builder never fails.
	_, escaped, _ := strings.Cut(line.String(), `"msg":"`)
	return strings.TrimSuffix(escaped, "\"}\n")
}
