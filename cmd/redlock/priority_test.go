//go:build linux || darwin

package main

import (
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestWrongPriorityIsRefusedFromEverySource(t *testing.T) {
	for args, want := range map[string]string{
		"run x --priority high -- true":        `"high" for "--priority" flag: write a whole number`,
		"run x --priority 2147483648 -- true":  "--priority is 2147483648: it must be from -2147483648 to 2147483647",
		"run x --priority 010 --once -- true":  "--priority is 10: with --once or --no-wait it must be 0",
		"run x --priority 1 --no-wait -- true": "--priority is 1: with --once or --no-wait it must be 0",
		"sidecar x --priority 1.5":             "write a whole number",
		"sidecar x --priority -2147483649":     "--priority is -2147483649: it must be from",
	} {
		wantFailure(t, strings.Fields("--embedded "+args), exit.Usage, want)
	}
	config := write(t, "priority: 3000000000\n")
	wantFailure(t, []string{"sidecar", "x", "--embedded", "--config", config}, exit.Usage, "--priority is 3000000000: it must be from")
	t.Setenv("REDLOCK_PRIORITY", "high")
	wantFailure(t, []string{"sidecar", "x", "--embedded"}, exit.Usage, "REDLOCK_PRIORITY", "write a whole number")
}

func TestFlagResetsThePriorityOfAVariableForAJob(t *testing.T) {
	t.Setenv("REDLOCK_PRIORITY", "5")
	wantFailure(t, strings.Fields("run x --embedded --once -- true"), exit.Usage, "--priority is 5")
	succeed(t, strings.Fields("run x --embedded --once --priority 0 -- true")...)
}

func TestRunMovesTheCommandToTheHigherPriority(t *testing.T) {
	t.Parallel()
	redis := "--redis=" + redistest.Start(t).Addr()
	run := func(setting string) *child {
		return start(t, "", "run", "job", redis, "--lease-duration=4s", setting, "--", "sh", "-c", "echo epoch $REDLOCK_EPOCH; exec sleep 600")
	}
	run("--priority=-1").awaitOutput("epoch 1\n")
	run("--config=" + write(t, "priority: 5\n")).awaitOutput("epoch 2\n")
	if terms := succeed(t, "history", "job", redis); !strings.Contains(terms, " outranked") {
		t.Error(terms)
	}
}
