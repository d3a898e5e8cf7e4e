//go:build (long || !race) && (linux || darwin)

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestForgottenCommandIsNoElectionAndItsEpochsKeepGrowing(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	wantEpoch := func(want string) {
		t.Helper()
		once := start(t, "", append(j.args("run", "--once"), "--", "sh", "-c", "echo $REDLOCK_EPOCH")...)
		if code := once.code(); code != 0 || once.stdout.String() != want+"\n" {
			t.Fatalf("exit code %d and the epoch %q, want %s", code, once.stdout.String(), want)
		}
	}
	wantEpoch("1")
	j.want("forget", forgotten)
	j.wantGone()
	wantEpoch("3") // forget has had 2
	j.want("history", runsHeader+`3 .* exit code 0\n$`)

	j.want("forget", forgotten)
	must.Succeed(t, j.server.Client().Del(t.Context(), "{/job}:last-run").Err()) // as its TTL does
	j.wantGone()
}

func TestCommandIsForgottenOnRedlock(t *testing.T) {
	t.Parallel()
	var addrs []string
	for _, s := range redistest.StartN(t, 3) {
		addrs = append(addrs, s.Addr())
	}
	m := newMachines(t, addrs, "exit 0")
	m.start().code()
	name, redis := m.args[1], m.args[3:]
	succeed(t, append([]string{"forget", name}, redis...)...)
	for _, command := range []string{"status", "history"} {
		if out := succeed(t, append([]string{command, name}, redis...)...); !strings.HasPrefix(out, "No election or job") {
			t.Errorf("%s:\n%s", command, out)
		}
	}
	m.start().code() // within --within of the run that was forgotten
	m.wantRuns(2)
}

func TestForgetWorksForAJobOfAModule(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	turn := j.enterAsModule()
	wantFailure(t, j.args("forget"), exit.Failure, "it is running on ", ": wait until that run has ended\n")
	must.Succeed(t, turn.Finish(t.Context(), nil))
	wantFailure(t, j.args("forget"), exit.Failure, "still holds its lease: try again shortly") // for MinHold

	j = newGoJob(t)
	gate, err := runs.NewGate(runs.Settings{Manager: j.manager}, time.Nanosecond)
	must.Succeed(t, err)
	turn, err = gate.Enter(t.Context(), "job")
	must.Succeed(t, err)
	must.Succeed(t, turn.Finish(t.Context(), nil))
	j.want("forget", forgotten)
	j.wantGone()
}
