package output

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"

	yamltree "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"
)

// Everybody who can write to Redis chooses text that is shown here. It must not control the terminal, or reorder what it shows.

func isUnprintable(r rune) bool { return !unicode.IsPrint(r) }

// escape replaces the unprintable characters that encoders leave as they are. They must all be within double quotes.
func escape(text string, spell func(rune) string) string {
	var b strings.Builder
	for _, r := range text {
		if r >= 0x7f && isUnprintable(r) {
			b.WriteString(spell(r))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

func spellInJSON(r rune) string {
	if r > 0xffff {
		high, low := utf16.EncodeRune(r)
		return fmt.Sprintf(`\u%04x\u%04x`, high, low)
	}
	return fmt.Sprintf(`\u%04x`, r)
}

func spellInYAML(r rune) string {
	if r > 0xffff {
		return fmt.Sprintf(`\U%08x`, r)
	}
	return fmt.Sprintf(`\u%04x`, r)
}

// WriteJSONLine writes v as one line of JSON.
func WriteJSONLine[T any](w io.Writer, v T) error { return json.NewEncoder(escaping{w}).Encode(v) }

// escaping writes JSON with escapes for all unprintable characters.
type escaping struct{ io.Writer }

func (e escaping) Write(text []byte) (int, error) {
	_, err := io.WriteString(e.Writer, escape(string(text), spellInJSON))
	return len(text), err
}

// writeYAML writes a JSON value as YAML, with escapes for all unprintable characters.
func writeYAML(w io.Writer, object []byte) error {
	text, err := yaml.JSONToYAML([]byte(escape(string(object), spellInYAML))) // The YAML parser refuses some unprintable characters.
	if err != nil {
		return err
	}
	var tree yamltree.Node // Only yamltree lets the caller choose the quotes.
	if err := yamltree.Unmarshal(text, &tree); err != nil {
		return err
	}
	quoteUnprintable(&tree)
	var quoted strings.Builder
	e := yamltree.NewEncoder(&quoted)
	e.SetIndent(2)
	e.CompactSeqIndent()
	if err := e.Encode(&tree); err != nil {
		return err
	}
	if err := e.Close(); err != nil {
		return err
	}
	_, err = io.WriteString(w, escape(quoted.String(), spellInYAML))
	return err
}

// quoteUnprintable gives double quotes to the texts that need escapes, because YAML knows escapes nowhere else.
func quoteUnprintable(n *yamltree.Node) {
	if strings.ContainsFunc(n.Value, isUnprintable) {
		n.Style = yamltree.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quoteUnprintable(child)
	}
}
