package main

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

const hourly = cronjob.Every(time.Hour)

func TestSuspendedJobSkipsItsTicksUntilItIsResumed(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: cronjob.Every(200 * time.Millisecond)})
	j.awaitRun()
	j.want("resume", `^job is not suspended\n$`)
	j.want("suspend", `^job is suspended; the run on web-1 ends normally\n$`)
	j.want("status", jobsHeader+`job +running, suspended +- `)
	j.results <- nil
	j.await("status", jobsHeader+`job +suspended +- `)
	j.want("suspend", `^job is suspended already\n$`)
	if time.Sleep(time.Second); len(j.began) > 0 {
		t.Error("the job runs while it is suspended")
	}
	j.want("resume", `^job is resumed, and goes on with its next tick\n$`)
	j.awaitRun()
}

func TestTriggersWaitForTheRunInProgress(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly})
	j.want("trigger", `^job is triggered\n$`)
	j.awaitRun()
	j.want("trigger", `^job is triggered, and waits for the run in progress on web-1\n$`)
	j.want("trigger", `^job is triggered already; both triggers give one run\n$`)
	j.want("status", jobsHeader+`job +running, triggered `)
	j.results <- nil
	j.awaitRun()
	j.results <- nil
	j.await("status", jobsHeader+`job +idle +`+dateTime+` \(in 59m\) .* succeeded\n$`)
	j.await("history", runsHeader+`(.* succeeded\n){2}$`)
	j.want("suspend", `^job is suspended\n$`)
	j.await("status", jobsHeader+`job +suspended +- .* succeeded\n$`)
	if list := succeed(t, "status", "-A", "--redis", j.server.Addr()); strings.Count(list, "\n") != 2 {
		t.Errorf("the keys of the requests are listed:\n%s", list)
	}
}

func TestResumeSaysThatTheProgramSuspendsTheJob(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly, Suspend: true})
	j.want("suspend", `^job is suspended already by its program, and now also until redlock resume\n$`)
	j.want("resume", `^job stays suspended, because its program sets Job.Suspend`)
	j.await("status", jobsHeader+`job +suspended `)
}

func TestRequestsThatNobodyWouldObeyAreRefused(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	must.Succeed(t, j.enterAsModule().Finish(t.Context(), nil))
	runCandidate(t, j.server.Addr(), "", "led", "somebody")
	runCandidate(t, j.server.Addr(), "", "vacant", "somebody")()
	must.Succeed(t, j.server.Client().Set(t.Context(), "{/crontab}:last-run", `{"outcome":"succeeded","exitCode":0}`, 0).Err())
	redis := "--redis=" + j.server.Addr()
	for _, command := range []string{"suspend", "trigger", "resume", "stop", "forget"} {
		wantFailure(t, []string{command, "typo", redis}, exit.Failure, `no job "typo" is known`, "redlock status -A")
		wantFailure(t, []string{command, "led", redis}, exit.Failure, "led is an election", "step-down")
		wantFailure(t, []string{command, "vacant", redis}, exit.Failure, "vacant is an election")
		wantFailure(t, []string{command, "a{b", redis}, exit.Usage, `Name is "a{b"`)
	}
	for _, command := range []string{"suspend", "trigger", "stop"} {
		wantFailure(t, j.args(command), exit.Failure, "robfig/cron", "move it to package cronjob")
		wantFailure(t, []string{command, "crontab", redis}, exit.Failure, "run --once", "change its crontab")
	}
	j.want("resume", `^job is not suspended\n$`)
	if keys := j.server.Client().Keys(t.Context(), "*control*").Val(); len(keys) > 0 {
		t.Errorf("refused requests have left %q", keys)
	}
}

func TestRequestNamesTheRightsThatItLacks(t *testing.T) {
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly})
	t.Setenv("REDLOCK_PASSWORD", "tulip")
	for _, keys := range []string{"~{/job}:lease", "~{/job}:l*", "~{/job}:*"} {
		must.Succeed(t, j.server.Client().ACLSetUser(t.Context(), "ann", "reset", "on", ">tulip", "+@all", keys).Err())
		if code, _, stderr := runLine(t, j.args("suspend", "--user=ann")...); code == 0 || !strings.Contains(stderr, "needs ~{/job}*") {
			t.Errorf("with %s: exit code %d: %s", keys, code, stderr)
		}
	}
}

func TestShellCompletesOnlyJobsForRequests(t *testing.T) {
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly})
	runCandidate(t, j.server.Addr(), "", "election", "somebody")
	for _, command := range []string{"suspend", "resume", "trigger", "stop", "forget"} {
		if _, stdout, _ := runLine(t, cobra.ShellCompRequestCmd, command, "--redis", j.server.Addr(), ""); stdout != "job\n:4\n" {
			t.Errorf("%s: %q", command, stdout)
		}
	}
}
