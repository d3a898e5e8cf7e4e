//go:build (long || !race) && (linux || darwin)

package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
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

func TestForgottenJobIsGoneAndItsTokensKeepGrowing(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	before := runGoJob(t, j.server, "job")
	j.want("suspend", `^job is suspended`)
	j.want("trigger", `^job is triggered`)
	j.want("forget", forgotten)
	j.wantGone()
	keys := j.server.Client().Keys(t.Context(), "*").Val()
	if slices.Sort(keys); !slices.Equal(keys, []string{"{/job}:fence", "{/job}:last-run", "{/job}:term"}) {
		t.Errorf("the keys are %q", keys)
	}
	if after := runGoJob(t, j.server, "job"); after <= before { // which also shows that the suspension has ended
		t.Errorf("the token %d follows %d", after, before)
	}
	j.want("history", runsHeader+`\d+ .* succeeded\n$`)
}

func TestJobThatItsProgramHasForgottenIsGone(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly})
	j.runOnce(nil)
	j.await("history", `succeeded`)
	must.Succeed(t, j.scheduler.Forget(t.Context(), "job"))
	j.wantGone()
}

func TestRunOfACommandIsNeitherStoppedNorForgotten(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly})
	start(t, "", append(j.args("run", "--once", "--identity=db-1"), "--", "sh", "-c", "echo ready; exec sleep 60")...).awaitOutput("ready")
	wantFailure(t, j.args("stop"), exit.Failure, "the run of job on db-1 goes on, because redlock run --once", "redlock step-down")
	wantFailure(t, j.args("forget"), exit.Failure, "it is running on db-1: wait", "redlock step-down")
	j.want("step-down", `^db-1 has stepped down`)
}

func TestNewJobIsKnownDuringALockDelay(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	volatile, err := redlock.NewSingle(j.server.Client(), redlock.Config{OperationTimeout: time.Minute, Volatile: true})
	must.Succeed(t, err)
	t.Cleanup(func() { _ = volatile.Close() })
	j.manager = volatile
	j.schedule(cronjob.Job{Schedule: hourly})

	const row = jobsHeader + `job +idle +` + dateTime + ` \(in (59|60)m\) +- +- +- +waits for its first tick\n$`
	j.want("status", row)
	awaitMatch(t, row, func() string { return succeed(t, "status", "--redis", j.server.Addr()) })
	if names, rows := j.completions("suspend"), j.onPage(); names != "job\n" || !slices.Equal(rows, []string{"job is a job: true"}) {
		t.Errorf("the shell offers %q, and the page shows %q", names, rows)
	}
	j.want("history", `^The job has not run yet\.\n$`)
	j.want("suspend", `^job is suspended\n$`)
	j.want("trigger", `^job is triggered\n$`)
	j.want("status", jobsHeader+`job +suspended, triggered `)
	wantFailure(t, j.args("forget"), exit.Failure, "a lock delay", "try again shortly")
	if j.server.Client().Exists(t.Context(), "{/job}:last-run").Val() != 0 {
		t.Error("the lock delay has ended before the test")
	}
}
