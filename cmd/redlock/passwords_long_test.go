//go:build long

package main

import (
	"slices"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestNoArgumentIsQuotedWithItsPassword(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", "none://") // so that no command gets as far as the network
	for _, arg := range argumentsWithPassword {
		wantNoPassword(t, arg)
		wantNoPassword(t, "completion", "bash", arg)
		wantNoPassword(t, "man", write(t, "")+"/"+arg)
		for _, cmd := range newRootCommand(new(globals)).Commands() {
			if cmd.Runnable() && cmd.Name() != "man" { // man would write files
				tryEverywhere(t, cmd, arg)
			}
		}
	}
	wantNoPassword(t, "help", argumentsWithPassword[0])
	wantNoPassword(t, "status", "-atul-lip")
}

func tryEverywhere(t *testing.T, cmd *cobra.Command, arg string) {
	t.Helper()
	var command []string
	if cmd.Name() == "run" {
		command = []string{"--", "true"}
	}
	try := func(args ...string) { wantNoPassword(t, slices.Concat([]string{cmd.Name()}, args, command)...) }
	try(arg)
	try("x", arg)
	try("x", "-"+arg)
	try("x", "--"+arg)
	try("x", "---"+arg)
	try("x", "--nope="+arg)
	for _, flags := range []*pflag.FlagSet{cmd.LocalFlags(), cmd.InheritedFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			if f.Name != "redis" {
				try("x", "--"+f.Name+"="+arg)
			}
		})
	}
}
