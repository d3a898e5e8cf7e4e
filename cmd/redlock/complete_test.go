package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// It takes a process to see what cobra writes to os.Stderr.
func TestCompletionQuotesNoPassword(t *testing.T) {
	url := argumentsWithPassword[0]
	for _, args := range [][]string{
		{cobra.ShellCompRequestCmd, url, ""},
		{cobra.ShellCompRequestCmd, "status", url, "--nope", "x", ""},
		{cobra.ShellCompNoDescRequestCmd, "status", "--timeout", url, ""},
		{"-n", "prod", cobra.ShellCompRequestCmd, "status", "-atul-lip", "x", ""},
	} {
		cmd := exec.Command(os.Args[0], args...)
		cmd.Env = append(os.Environ(), role+"=redlock", "REDLOCK_REDIS=none://")
		out, err := cmd.CombinedOutput()
		if text := string(out); err != nil || !strings.HasPrefix(text, ":0\n") || strings.Contains(text, "tul") {
			t.Errorf("%q: %v: %s", args, err, text)
		}
	}
}
