package main

import (
	"log"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/scenario"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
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

func TestRunReplacesItsPartOfThePage(t *testing.T) {
	dir := t.TempDir()
	page, details := filepath.Join(dir, "benchmarks.md"), filepath.Join(dir, "README.md")
	must.Succeed(t, os.WriteFile(details, read(t, "README.md"), 0o600))
	must.Succeed(t, os.WriteFile(page, read(t, "../../docs/benchmarks.md"), 0o600))
	must.Succeed(t, os.Mkdir(filepath.Join(dir, "benchmarks"), 0o700))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "benchmarks", "results.json"), []byte("{}"), 0o600))
	for _, name := range []string{"pairs-1", "pairs-64"} {
		o, err := parse([]string{"-rounds", "2", "-page", page, "-details", details, "-run", name})
		must.Succeed(t, err)
		must.Succeed(t, compare(t.Context(), o))
	}
	both := append(read(t, page), read(t, details)...)
	for _, want := range []string{`# Benchmarks`, `\| lock and unlock \| \d`, `in 64 goroutines \| \d`, `3 candidates \| no result`} {
		if !regexp.MustCompile(want).Match(both) {
			t.Errorf("the pages lack %q:\n%s", want, both)
		}
	}
}

// etcd and client-go take part if KUBEBUILDER_ASSETS has their servers, which take many minutes to build.
func TestScenariosFillEveryColumn(t *testing.T) {
	size := scenario.Size{Turns: 1, Short: true}
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		size.Only = regexp.MustCompile("hand-written|red")
	}
	for _, s := range scenario.All() {
		if s.Name == "elections-handover-100" || s.Name == "cron-10000" || s.Name == "cron-set-10000" { // when small, they equal their siblings
			continue
		}
		t.Run(s.Name, func(t *testing.T) {
			small := s.Task(size)
			small.Count, small.Repeat, small.Window = 3, 3, 200*time.Millisecond
			small.Renew = min(small.Renew, 100*time.Millisecond)
			s.Task, s.Fewer = func(scenario.Size) measure.Task { return small }, nil
			result, err := s.Run(t.Context(), size)
			must.Succeed(t, err)
			for _, c := range result.Contenders {
				checkContender(t, s, c)
			}
		})
	}
}

func checkContender(t *testing.T, s *scenario.Scenario, c *report.Contender) {
	t.Helper()
	if c.Error != "" || c.Metrics["lost"] != 0 || c.Metrics["not begun"] != 0 || c.Metrics["failed"] != 0 {
		t.Errorf("%+v", c)
	}
	for _, column := range s.Columns {
		if _, found := c.Metrics[column.Head]; !found && (column.Key != "server cpu" || runtime.GOOS == "linux") {
			t.Errorf("%s lacks %q", c.Name, column.Head)
		}
	}
	polls := c.Name == contender.Redsync || c.Name == contender.Redislock
	if n, found := c.Metrics["idle commands"]; found && (n > 1) != polls {
		t.Errorf("%s sends %v commands while it is idle, polls: %v", c.Name, n, polls)
	}
}

// The check fails after a number of runs that miss the same limit.
func TestCheckRepeatsWhatMissesALimit(t *testing.T) {
	runs := 0
	failing := &scenario.Scenario{
		Name: "pairs-1", Contenders: []string{contender.Ours}, FullRounds: 1,
		Task: func(scenario.Size) measure.Task { runs++; return measure.Task{Kind: "unknown"} },
	}
	results := new(report.Report)
	must.Succeed(t, measureOne(t.Context(), failing, options{check: true}, results))
	if !results.Failed(failing.Name) || runs != mostRuns {
		t.Errorf("after %d runs Failed is %v, want %d runs and true", runs, results.Failed(failing.Name), mostRuns)
	}
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestParseRefusesBadFlags(t *testing.T) {
	for _, args := range [][]string{
		{"all"},
		{"-page", "page.md"},
		{"-details", "details.md"},
		{"-short", "-page", "page.md", "-details", "details.md"},
		{"-run", "("},
		{"-only", "("},
		{"-only", "etcd", "-page", "page.md", "-details", "details.md"},
		{"-only", "etcd", "-check"},
	} {
		if _, err := parse(args); err == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}
