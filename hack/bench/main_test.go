package main

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/scenario"
)

// TestMain also makes the test binary the child processes that it starts.
func TestMain(m *testing.M) {
	if serves, err := serve(os.Args[1:]); serves {
		if err != nil {
			log.Fatal(err)
		}
		return
	}
	goleak.VerifyTestMain(m)
}

// A run measures every contender, and writes all requested output.
func TestRunWritesResults(t *testing.T) {
	dir := t.TempDir()
	page, results := filepath.Join(dir, "page.md"), filepath.Join(dir, "all.json")
	text := "# Title\n\n<!-- bench: elections -->\n<!-- bench: end -->\n\n<!-- bench: begin -->\nold\n<!-- bench: end -->\n\nThe rest.\n"
	if err := os.WriteFile(page, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	o, err := parse([]string{"-rounds", "2", "-json", results, "-page", page, "-run", "^(pairs-1|redlock)$"})
	if err != nil {
		t.Fatal(err)
	}
	if err := compare(t.Context(), o); err != nil {
		t.Fatal(err)
	}

	var written report.Report
	if err := json.Unmarshal(read(t, results), &written); err != nil {
		t.Fatal(err)
	}
	if len(written.Scenarios) != 2 || written.Scenarios[0].Name != "pairs-1" || written.Scenarios[1].Name != "redlock" {
		t.Fatalf("the scenarios are %v", written.Scenarios)
	}
	for _, s := range written.Scenarios {
		for _, c := range s.Contenders {
			if c.Error != "" || len(c.Rounds) != 2 {
				t.Errorf("%s, %s: %d rounds, error %q", s.Name, c.Name, len(c.Rounds), c.Error)
			}
			for _, column := range s.Columns {
				if v, measured := c.Metrics[column.Head]; !measured || (v <= 0 && column.Head != "failed") {
					t.Errorf("%s, %s: %s is %v", s.Name, c.Name, column.Head, v)
				}
			}
		}
		if floor := s.Contenders[slices.IndexFunc(s.Contenders, isFloor)]; floor.Metrics["to the floor"] != 1 {
			t.Errorf("%s: the floor is %v times itself", s.Name, floor.Metrics["to the floor"])
		}
	}
	for _, want := range []string{"# Title", "| our limit |", "### Limits", "(page/lock-unlock.svg)", "| rueidislock | ", "The rest."} {
		if !strings.Contains(string(read(t, page)), want) {
			t.Errorf("the page lacks %q:\n%s", want, read(t, page))
		}
	}
	// A second run replaces what it measures, and keeps the rest.
	o.chosen, o.jsonFile = regexp.MustCompile("^redlock$"), ""
	must(t, compare(t.Context(), o))
	for _, want := range []string{"### Lock and unlock, 1 goroutine", "| rueidislock | ", "### Redlock on three nodes"} {
		if n := strings.Count(string(read(t, page)), want); n != 1 {
			t.Errorf("after a second run the page has %q %d times:\n%s", want, n, read(t, page))
		}
	}
	if svg := string(read(t, filepath.Join(dir, "page", "lock-unlock.svg"))); !strings.Contains(svg, "rueidislock") {
		t.Errorf("the plot lacks a contender:\n%s", svg)
	}
}

// The check fails after a number of runs that miss the same limit.
func TestCheckRepeatsWhatMissesALimit(t *testing.T) {
	runs := 0
	failing := &scenario.Scenario{
		Name: "leases", Contenders: []string{contender.Ours}, FullRounds: 1,
		Task: func(scenario.Size) measure.Task { runs++; return measure.Task{Kind: "unknown"} },
	}
	results := new(report.Report)
	must(t, measureOne(t.Context(), failing, options{check: true}, results))
	if err := results.WriteVerdicts(io.Discard); err == nil || runs != mostRuns {
		t.Errorf("after %d runs the verdicts end with %v, want %d runs and an error", runs, err, mostRuns)
	}
}

func isFloor(c *report.Contender) bool { return c.Name == contender.Floor }

func read(t *testing.T, file string) []byte {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// All limits and plots refer to existing metrics.
func TestLimitsAndPlotsNameWhatIsMeasured(t *testing.T) {
	columns := make(map[string]bool)
	for _, s := range scenario.All() {
		for _, c := range s.Columns {
			columns[s.Name+", "+c.Head] = true
			for _, name := range s.Contenders {
				columns[s.Name+", "+c.Head+", "+name] = true
			}
		}
	}
	for _, name := range report.References() {
		if !columns[name] {
			t.Errorf("nothing is measured as %q", name)
		}
	}
}

func TestParseRefusesBadFlags(t *testing.T) {
	for _, args := range [][]string{
		{"all"},
		{"-short", "-page", "page.md"},
		{"-run", "("},
		{"-only", "("},
		{"-only", "etcd", "-page", "page.md"},
		{"-only", "etcd", "-check"},
	} {
		if _, err := parse(args); err == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}
