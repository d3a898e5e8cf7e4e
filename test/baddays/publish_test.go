//go:build envtest

package baddays

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// The test works on copies of the real pages, so that a missing mark shows now and not after a run of 35 minutes.
func TestEachTableIsPublishedOnItsOwnPage(t *testing.T) {
	const machine = "Measured on this machine.\n"
	read := func(file string) string {
		text, err := os.ReadFile(file)
		must.Succeed(t, err)
		return string(text)
	}
	pages := []struct {
		source, copied string
		tables         []*table
	}{
		{"../../docs/benchmarks.md", filepath.Join(t.TempDir(), "page.md"), tables[:1]},
		{"results.md", filepath.Join(t.TempDir(), "details.md"), tables[1:]},
	}
	for _, p := range pages {
		must.Succeed(t, os.WriteFile(p.copied, []byte(read(p.source)), 0o600))
	}
	var results []*result
	resultsOf := make(map[*table][]*result)
	for _, table := range tables {
		resultsOf[table] = []*result{{row: table.rows[0], table: table}}
		results = append(results, resultsOf[table]...)
	}

	must.Succeed(t, publish(pages[0].copied, pages[1].copied, results, machine))

	for _, p := range pages {
		before, rest, _ := strings.Cut(read(p.source), beginMark)
		published, after, _ := strings.Cut(rest, endMark)
		want := before + beginMark + "\n\n"
		for _, table := range p.tables {
			want += formatTables(resultsOf[table]) + "\n"
			if !strings.Contains(published, table.caption) {
				t.Errorf("%s lacks the caption %q", p.source, table.caption)
			}
		}
		want += machine + "\n" + endMark + after
		if got := read(p.copied); got != want {
			t.Errorf("%s becomes\n%s\nwant\n%s", p.source, got, want)
		}
	}
}
