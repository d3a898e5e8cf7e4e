//go:build envtest

package baddays

import (
	"slices"
	"strings"
)

// table has some rows, and the set-ups that they compare.
type table struct {
	caption      string
	rows         []row
	setups       []setup
	showsNoWork  bool // The other tables show how long something has waited.
	isTransposed bool // Each set-up has a line, and each row a column.
	isInManual   bool // The other tables are too long for the manual, and go to results.md.
}

// The cells of a stage start in this order, so a long row should not be among the last.
var tables = []*table{
	{
		rows: dayRows, setups: ways, isTransposed: true, isInManual: true,
		caption: "Two replicas run a controller in each way, and the figure is the **time until all of 24 new objects are reconciled**.\n" +
			"It counts from the fault, or from the return of the server.",
	},
	{
		rows: costRows, setups: storesAndShortLease, showsNoWork: true,
		caption: "## Costs\n\n" +
			"This table gives the **time in which a `redlockctrl` operator reconciles nothing**, outages included.\n" +
			"The last column has a LeaseDuration of 4 s and a `MaxAPIOutage` of 2 minutes; a dash means that the row does not apply.",
	},
	{
		rows: recoveryRows, setups: storesAndShortLease,
		caption: "## Recoveries\n\n" +
			"This table gives the **time until a new object is reconciled**, and a second time for an object whose Reconcile was failing.\n" +
			`Times count from the end of the outage, or from the start of a fault that has no end; "not seen" means not within 90 s.`,
	},
	{
		rows: trapRows, setups: stores,
		caption: "## Traps\n\n" +
			"This table has events in which **waiting for the API server could cost more than it saves**.\n" +
			"Its figures are those of the table above unless the row names another, and 137/107/26 are an election's durations in seconds.",
	},
}

// formatTables leaves out the tables that have no results.
func formatTables(results []*result) string {
	var texts []string
	for _, t := range tables {
		if own := slices.DeleteFunc(slices.Clone(results), func(r *result) bool { return r.table != t }); len(own) > 0 {
			texts = append(texts, t.caption+"\n\n"+t.format(own))
		}
	}
	return strings.Join(texts, "\n")
}

func (t *table) format(results []*result) (text string) {
	lines := [][]string{{"event"}}
	for _, s := range t.setups {
		lines[0] = append(lines[0], s.title)
	}
	for _, r := range results {
		line := []string{r.title}
		for _, s := range t.setups {
			line = append(line, r.cellText(s))
		}
		lines = append(lines, line)
	}
	if t.isTransposed {
		lines = transpose(lines)
		lines[0][0] = "way"
	}
	for _, line := range slices.Insert(lines, 1, slices.Repeat([]string{"---"}, len(lines[0]))) {
		text += "| " + strings.Join(line, " | ") + " |\n"
	}
	return text
}

func transpose(lines [][]string) [][]string {
	columns := make([][]string, len(lines[0]))
	for _, line := range lines {
		for i, text := range line {
			columns[i] = append(columns[i], text)
		}
	}
	return columns
}
