package docs

import (
	"slices"
	"strings"
	"testing"
)

func TestFiguresOfTheReadmeAreThoseOfTheMeasurement(t *testing.T) {
	pages := readPages(t, root)
	shown := tableUnder(pages, "README.md", "## Why not just a Lease?")
	measured := tableUnder(pages, "test/baddays/results.md", "## Costs")
	if len(shown) < 2 {
		t.Fatal("the README has no table of figures")
	}
	for _, row := range shown { // The measurement has a further column.
		if !slices.ContainsFunc(measured, func(m string) bool { return strings.HasPrefix(m, row) }) {
			t.Errorf("README.md: copy this row again from test/baddays/results.md: %s", row)
		}
	}
}

// tableUnder returns the header and the rows of the table in a section, without bold type.
func tableUnder(pages []page, file, title string) (rows []string) {
	p := pages[slices.IndexFunc(pages, func(p page) bool { return p.file == file })]
	section := ""
	for _, line := range p.lines {
		if heading.MatchString(line) {
			section = line
		}
		if section == title && strings.HasPrefix(line, "|") && !strings.Contains(line, "---") {
			rows = append(rows, strings.ReplaceAll(line, "**", ""))
		}
	}
	return rows
}
