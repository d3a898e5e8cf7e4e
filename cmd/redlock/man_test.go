package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestManWritesAPageForEveryCommand(t *testing.T) {
	dir := t.TempDir()
	succeed(t, "man", dir)
	for _, c := range newRootCommand(new(globals)).Commands() {
		page, err := os.ReadFile(filepath.Join(dir, "redlock-"+c.Name()+".1"))
		if err != nil || !strings.Contains(string(page), c.Short) {
			t.Errorf("%s: %v", c.Name(), err)
		}
	}
	wantFailure(t, []string{"man", "/nonexistent"}, exit.Failure, "/nonexistent")
}

// TestHelpIsComplete looks at every command that is ours.
func TestHelpIsComplete(t *testing.T) {
	for _, c := range newRootCommand(new(globals)).Commands() {
		if c.IsAdditionalHelpTopicCommand() {
			if !strings.Contains(succeed(t, "--help"), c.Short) || !strings.Contains(succeed(t, "help", c.Name()), c.Long) {
				t.Errorf("the topic %s is not listed, or not shown", c.Name())
			}
			continue
		}
		if c.Short == "" || c.Example == "" || strings.HasSuffix(c.Short, ".") {
			t.Errorf("%s: its help is %q, and its example %q", c.Name(), c.Short, c.Example)
		}
		help := succeed(t, c.Name(), "--help")
		for _, want := range []string{"Usage:", "Examples:", "Global Flags:", "exit-codes"} {
			if !strings.Contains(help, want) {
				t.Errorf("%s --help has no %q", c.Name(), want)
			}
		}
	}
}

func TestFirstScreenOfHelpHasTheExamples(t *testing.T) {
	const screen = 24
	for args, wanted := range map[string][]string{
		"--help":     {"redlock run importer", "Run a program:\n  run ", "Inspect:"},
		"run --help": {"redlock run importer", "redlock run nightly --once", "redlock run migrate --no-wait"},
	} {
		lines := strings.SplitAfter(succeed(t, strings.Fields(args)...), "\n")
		first := strings.Join(lines[:screen], "")
		for _, want := range wanted {
			if !strings.Contains(first, want) {
				t.Errorf("the first screen of redlock %s lacks %q:\n%s", args, want, first)
			}
		}
	}
}

func TestShellCompletesNamesAndValues(t *testing.T) {
	addr := redistest.Single(t)
	runCandidate(t, addr, "completion", "nightly", "somebody")
	for _, c := range []struct{ args, want string }{
		{"status --redis " + addr + " -n completion ", "nightly"},
		{"step-down --redis " + addr + " -n completion ", "nightly"},
		{"status --output ", "yaml"},
		{"status --log-level ", "debug"},
	} {
		code, stdout, _ := runLine(t, append([]string{cobra.ShellCompRequestCmd}, strings.Split(c.args, " ")...)...)
		if code != 0 || !strings.Contains(stdout, c.want+"\n") {
			t.Errorf("%s: %d, %q", c.args, code, stdout)
		}
	}
}
