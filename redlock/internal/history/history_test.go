package history

import (
	"slices"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// entries parses a list of id:start:epoch:end:reason:identity.
func entries(text string) []wire.Entry {
	reply := []wire.Reply{"0"}
	for entry := range strings.FieldsSeq(text) {
		reply = append(reply, entry)
	}
	return wire.ParseHistory(reply)
}

func TestMerge(t *testing.T) {
	const needed, oldest = 2, 10
	for name, c := range map[string]struct{ nodes, want string }{
		"the holder's end counts most":        {"a:20:1:30:gone:x | a:20:1:25:released:x | a:20:1:40:expired:x", "a:20:1:25:released:x"},
		"a node that lost the lease is wrong": {"a:20:1:30:gone:x | a:20:1:0::x", "a:20:1:0::x"},
		"an expiry ends a running term":       {"a:20:1:30:expired:x | a:20:1:0::x", "a:20:1:30:expired:x"},
		"the agreed epoch is the higher one":  {"a:20:1:0::x | a:20:4:0::x", "a:20:4:0::x"},
		"an attempt is no term":               {"a:20:1:0::x | b:20:1:30:expired:y", ""},
		"one node proves a release":           {"a:20:1:30:released:x", "a:20:1:30:released:x"},
		"an old term is left out":             {"a:1:1:10:released:x b:2:2:11:released:x", "b:2:2:11:released:x"},
		"no term ends before its start":       {"a:20:1:15:released:x", "a:20:1:20:released:x"},
		"epochs order terms":                  {"b:20:2:25:released:y a:30:1:35:released:x", "a:30:1:35:released:x b:20:2:25:released:y"},
		"without epochs the clocks do":        {"a:30:0:35:released:x b:20:2:25:released:y", "b:20:2:25:released:y a:30:0:35:released:x"},
		"the next term ends one without end":  {"b:30:2:35:released:y a:20:1:0::x | a:20:1:0::x", "a:20:1:30:gone:x b:30:2:35:released:y"},
	} {
		var lists [][]wire.Entry
		for node := range strings.SplitSeq(c.nodes, "|") {
			lists = append(lists, entries(node))
		}
		if got := Merge(lists, needed, oldest); !slices.Equal(got, entries(c.want)) {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}
