package report

import (
	"slices"
	"strings"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// electionRows are the rows of the table that leads the page.
var electionRows = []group{
	{"elections led by one process", "elections-led", "elections"},
	{"its CPU per second", "elections-led", "CPU per second"},
	{"the same, to plain leases", "elections-led", "CPU to plain leases"},
	{"the servers' CPU per second", "elections-led", "servers' CPU per second"},
	{"memory each, with the caller's goroutine", "elections-led", "memory"},
	{"all begun after", "elections-led", "all begun after"},
	{"terms not begun", "elections-led", "not begun"},
	{"terms lost", "elections-led", "lost"},
	{"handover p50, 3 candidates", "elections-handover-3", "p50"},
	{"handover p50, 100 candidates", "elections-handover-100", "p50"},
}

// electionTable returns the rows that were measured, with a column for each contender.
func (r *Report) electionTable() string {
	var b strings.Builder
	writeRow(&b, slices.Concat([]string{""}, contender.Candidates, []string{"our limit"})...)
	writeRow(&b, slices.Concat([]string{"---"}, slices.Repeat([]string{"---:"}, len(contender.Candidates)), []string{"---"})...)
	verdicts := r.Check()
	for _, row := range electionRows {
		s := r.scenario(row.scenario)
		if s == nil {
			continue
		}
		cells := []string{row.label}
		for _, name := range contender.Candidates {
			cell := "no result"
			if v, found := r.value(row.scenario, name, row.metric); found {
				cell = s.unit(row.metric).Format(v)
			}
			cells = append(cells, cell)
		}
		limit := ""
		for _, v := range verdicts {
			if v.name() == (limitName{row.scenario, contender.OursElection, row.metric}) {
				limit = v.Allowed + ": " + v.markdown()
			}
		}
		writeRow(&b, append(cells, limit)...)
	}
	return b.String()
}
