package output

import (
	"encoding/json"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestOutputEscapesUnprintableTextAndKeepsIt(t *testing.T) {
	texts := []string{"plain", "yes", "1e3", "", "grüße 😀", `\u202e`, "2026-01-02"}
	for _, r := range "\x00\t\n\r\x1b\x7f\u0085\u009b\u00a0\u00ad\u061c\u200b\u200f\u2028\u2029\u202e\u2066\ufeff\uffff\U000e0041" {
		for _, form := range []string{"_", "a_b", " _'a'\n b_\n", strings.Repeat(`long \ "text"_ `, 20)} {
			texts = append(texts, strings.ReplaceAll(form, "_", string(r)))
		}
	}
	type result struct{ Identity string }
	for format, parse := range map[string]func([]byte, *result) error{
		"json": func(b []byte, r *result) error { return json.Unmarshal(b, r) },
		"yaml": func(b []byte, r *result) error { return yaml.Unmarshal(b, r) },
	} {
		for _, text := range texts {
			var out strings.Builder
			must.Succeed(t, Format(format).Write(&out, result{text}, nil))
			var got result
			must.Succeed(t, parse([]byte(out.String()), &got))
			if got.Identity != text || strings.ContainsFunc(strings.ReplaceAll(out.String(), "\n", ""), isUnprintable) {
				t.Errorf("%s: %+q is written as %+q, and read as %+q", format, text, out.String(), got.Identity)
			}
		}
	}
}

func TestYAMLQuotesOnlyWhatNeedsIt(t *testing.T) {
	var out strings.Builder
	must.Succeed(t, writeYAML(&out, []byte(`{"name":"no","nodes":[{"identity":"a\u202eb","node":"web-1"}],"epoch":9007199254740993}`)))
	if want := "epoch: 9007199254740993\nname: \"no\"\nnodes:\n- identity: \"a\\u202eb\"\n  node: web-1\n"; out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}
