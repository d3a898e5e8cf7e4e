//go:build envtest

package baddays

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

var (
	rowPattern    = flag.String("rows", "", "measure only the rows whose names match this `regexp`")
	onlySetup     = flag.String("setup", "", "measure only the set-up with this `name`, such as both-4s or cron")
	longestOutage = flag.Duration("outage", 0, "shorten each outage, and the time after it, to this")
	logDir        = flag.String("logs", "", "keep the logs of the operators in this `folder`")
	pageFile      = flag.String("page", "", "rewrite the table of ways in this `file`, unless -rows, -setup or -outage is set")
	detailsFile   = flag.String("details", "", "rewrite the other tables in this `file`; it goes with -page")
)

func TestMain(m *testing.M) {
	if os.Getenv(operatorVariable) == "" {
		os.Exit(m.Run())
	}
	if err := runOperator(way(os.Getenv(operatorVariable)), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "exiting:", err)
		os.Exit(1)
	}
}

func TestBadDays(t *testing.T) {
	if (*pageFile == "") != (*detailsFile == "") {
		t.Fatal("give both -page and -details, or neither")
	}
	results := selectRows(t, func(row) bool { return true })
	server := apiserver.StartFor(t)
	loadBefore := loadAverage()
	run{server: server, pace: defaultPace, wants: row.hasCell}.measure(t, results)

	machine := describeMachine(t, server, loadBefore)
	fmt.Print("\n", formatTables(results), "\n", machine, "\n")
	if *pageFile != "" && *longestOutage == 0 && *rowPattern == "" && isComplete(results) && !t.Failed() {
		must.Succeed(t, publish(*pageFile, *detailsFile, results, machine))
	}
}

func selectRows(t *testing.T, wants func(row) bool) (results []*result) {
	pattern, err := regexp.Compile(*rowPattern)
	must.Succeed(t, err)
	var names []string
	for _, table := range tables {
		for _, r := range table.rows {
			if !wants(r) {
				continue
			}
			names = append(names, r.name)
			if pattern.MatchString(r.name) {
				results = append(results, &result{row: r, table: table, outcomes: make(map[setup][]outcome)})
			}
		}
	}
	if len(results) == 0 {
		t.Fatalf("-rows %q matches none of %v", *rowPattern, names)
	}
	return results
}
