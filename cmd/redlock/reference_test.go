package main

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/spf13/pflag"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

var update = flag.Bool("update", false, "write docs/flags.md")

func TestReferenceHasEveryFlag(t *testing.T) {
	const file = "../../docs/flags.md"
	page := "# Flags of the command\n\n<!-- go test ./cmd/redlock -run Reference -update writes this page. -->\n\n" +
		"[The command](command.md) explains how to use these flags.\n"
	add := func(title string, flags *pflag.FlagSet) {
		if flags.HasFlags() {
			page += fmt.Sprintf("\n## %s\n\n```text\n%s```\n", title, flags.FlagUsagesWrapped(120))
		}
	}
	root := newRootCommand(new(globals))
	add("All commands", root.PersistentFlags())
	for _, cmd := range root.Commands() {
		add(cmd.Name(), cmd.LocalFlags())
	}
	if *update {
		must.Succeed(t, os.WriteFile(file, []byte(page), 0o644))
	}
	if stored, _ := os.ReadFile(file); string(stored) != page {
		t.Error("docs/flags.md is out of date: run this test with -update")
	}
}
