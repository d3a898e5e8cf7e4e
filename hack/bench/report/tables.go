package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// row is a row of a table on the page. Where the table has a column for each contender, the figure names none.
type row struct {
	label string
	figure
}

var electionRows = []row{
	{"handover, 3 candidates", figure{scenario: "elections-handover-3", metric: "p50"}},
	{"handover, 100 candidates", figure{scenario: "elections-handover-100", metric: "p50"}},
	{"elections led by one process", figure{scenario: "elections-led", metric: "elections"}},
	{"all have begun after", figure{scenario: "elections-led", metric: "all begun after"}},
	{"CPU of that process, per second", figure{scenario: "elections-led", metric: "CPU per second"}},
	{"CPU of the servers, per second", figure{scenario: "elections-led", metric: "servers' CPU per second"}},
	{"memory for each election", figure{scenario: "elections-led", metric: "memory"}},
	{"terms lost", figure{scenario: "elections-led", metric: "lost"}},
}

var lockRows = []row{
	{"lock and unlock", figure{scenario: "pairs-1", metric: "time"}},
	{"the same, to hand-written commands", figure{scenario: "pairs-1", metric: "to the floor"}},
	{"the same in 64 goroutines", figure{scenario: "pairs-64", metric: "to the floor"}},
	{"bytes allocated for lock and unlock", figure{scenario: "pairs-1", metric: "bytes"}},
	{"handover, 10 waiters", figure{scenario: "handover-10", metric: "p50"}},
	{"commands of a waiter, per second", figure{scenario: "handover-10", metric: "idle commands"}},
}

var redlockRows = []row{
	{"lock and unlock", figure{scenario: "redlock-1", metric: "time"}},
	{"the same, to redsync", figure{scenario: "redlock-1", metric: "to the floor"}},
	{"the same in 64 goroutines", figure{scenario: "redlock-64", metric: "to the floor"}},
	{"the same in one goroutine, with one node silent", figure{scenario: "redlock-silent", metric: "to the floor"}},
	{"bytes allocated for lock and unlock", figure{scenario: "redlock-1", metric: "bytes"}},
}

// busyRows have two metrics in each cell: see busyTable.
var busyRows = []row{
	{"three healthy nodes", figure{scenario: "busy-healthy"}},
	{"one is killed", figure{scenario: "busy-killed"}},
	{"one hangs", figure{scenario: "busy-hung"}},
	{"two of five hang", figure{scenario: "busy-two-hung"}},
}

var ownRows = []row{
	{"handover with the lock delay, to one without", figure{"lock-delay", contender.OursDelayed, "handover to plain"}},
	{"renewal with the lock delay, to one without", figure{"lock-delay", contender.OursDelayed, "renewal to plain"}},
	{"terms lost of 10 000 in a minute, with a round trip of 700 ms", figure{"slow-elections", contender.OursElection, "lost"}},
	{"memory of each of them", figure{"slow-elections", contender.OursElection, "memory"}},
	{"1000 jobs on one tick have all started after", figure{"cron-1000", contender.Ours, "all started after"}},
	{"10 000 jobs on one tick have all started after", figure{"cron-10000", contender.Ours, "all started after"}},
	{"CPU time to set 1000 jobs one by one, and to store them", figure{"cron-set-1000", contender.Ours, "CPU"}},
	{"the same for 10 000 jobs", figure{"cron-set-10000", contender.Ours, "CPU"}},
	{"memory of each of them on each replica, while it is idle", figure{"cron-set-10000", contender.Ours, "memory"}},
	{"memory of the three replicas at the peak", figure{"cron-set-10000", contender.Ours, "peak memory"}},
	{"from a trigger to its run among them, the slowest of 60", figure{"cron-set-10000", contender.Ours, "slowest trigger"}},
}

// pageParts returns the generated parts of the page for users, by the names in their marks.
func (r *Report) pageParts() map[string]string {
	return map[string]string{
		"elections": r.table(electionRows, contender.Candidates),
		"busy":      r.busyTable(),
		"machine":   r.machine(),
	}
}

// detailParts returns the generated parts of the page with the details.
func (r *Report) detailParts() map[string]string {
	return map[string]string{
		"locks":   r.table(lockRows, contender.Libraries),
		"redlock": r.table(redlockRows, contender.Redlocks),
		"own":     r.table(ownRows, []string{contender.Ours}),
		"runs":    r.runs(),
	}
}

func (r *Report) table(rows []row, contenders []string) string {
	text := header(contenders)
	for _, row := range rows {
		var cells []string
		for _, name := range contenders {
			cells = append(cells, r.format(figure{row.scenario, cmp.Or(row.contender, name), row.metric}))
		}
		text += line(row.label, cells...)
	}
	return text
}

// busyTable shows the share of requests that succeed, and the median wait.
func (r *Report) busyTable() string {
	text := header(contender.Handlers)
	for _, row := range busyRows {
		var cells []string
		for _, name := range contender.Handlers {
			share := r.format(figure{row.scenario, name, "succeeded"})
			wait := r.format(figure{row.scenario, name, "wait p50"})
			cells = append(cells, share+", "+wait)
		}
		text += line(row.label, cells...)
	}
	return text
}

func header(contenders []string) string {
	return line("", contenders...) + line("---", slices.Repeat([]string{"---:"}, len(contenders))...)
}

// machine says where the elections were measured.
func (r *Report) machine() string {
	var versions, servers []string
	for _, v := range r.Environment.Versions {
		versions = append(versions, v.Name+" "+v.Version)
	}
	for _, s := range r.Scenarios {
		servers = append(servers, s.Servers...)
	}
	slices.Sort(servers)
	versions = append(versions, slices.Compact(servers)...)
	machine := r.machineOf(electionRows[0].scenario)
	return fmt.Sprintf("Machine: %s, %d cores. Versions: %s.\n", machine, r.Environment.CPUs, strings.Join(versions, ", "))
}

// runs says when and where each scenario was measured.
func (r *Report) runs() string {
	table := line("scenario", "date", "machine", "rounds", "load average before") + line("---", "---", "---", "---:", "---:")
	for _, s := range r.Scenarios {
		table += line("`"+s.Name+"`", s.Date, r.machineOf(s.Name), fmt.Sprint(s.Rounds), s.Load)
	}
	return table
}

func line(first string, rest ...string) string {
	return "| " + first + " | " + strings.Join(rest, " | ") + " |\n"
}
