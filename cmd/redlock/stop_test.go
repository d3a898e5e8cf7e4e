package main

import (
	"errors"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cronjob"
)

func TestStopCancelsTheRunAndWithdrawsATrigger(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly, Retries: 3, RetryDelay: time.Millisecond})
	j.want("stop", `^job is not running, so there is nothing to stop\n$`)
	j.want("trigger", `^job is triggered\n$`)
	j.awaitRun()
	j.want("trigger", `waits for the run in progress`)
	j.want("stop", `^job is running on web-1, and that run is told to stop; its trigger is withdrawn\n$`)
	j.await("status", jobsHeader+`job +idle +`+dateTime+` \(in 59m\) .* web-1 +\S+ +cancelled\n$`)
	j.await("history", runsHeader+`\d+ +web-1 .* cancelled\n$`)
	j.want("stop", `^job is not running, so there is nothing to stop\n$`)
	if len(j.began) > 0 {
		t.Error("another run has begun")
	}
}

func TestNextRunIsTheRetryUntilStopWithdrawsIt(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly, Retries: 1, RetryDelay: 20*time.Minute + 50*time.Second})
	j.runOnce(errors.New("no database"))
	j.await("status", jobsHeader+`job +idle +`+dateTime+` \(in 20m\) .* failed, with a retry at .*: no database\n$`)
	j.want("stop", `^job is not running; its retry is withdrawn\n$`)
	j.want("status", jobsHeader+`job +idle +`+dateTime+` \(in 59m\) .* failed: no database\n$`)
}

func TestStopWithoutAReplica(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly})
	j.want("trigger", `^job is triggered\n$`)
	j.awaitRun()
	j.endScheduler()
	j.want("stop", `^job is not running; the run that was interrupted on web-1 will not be taken over\n$`)
	j.want("trigger", `^job is triggered\n$`)
	j.want("stop", `^job is not running; its trigger is withdrawn\n$`)
	j.want("stop", `^job is not running, so there is nothing to stop\n$`)
}

func TestStopSaysThatAnotherSchedulerHasTheRun(t *testing.T) {
	t.Parallel()
	for name, schedule := range map[string]cronjob.Every{"between ticks": hourly, "for a tick": cronjob.Every(2 * time.Second)} {
		t.Run(name, func(t *testing.T) {
			j := newGoJob(t)
			j.schedule(cronjob.Job{Schedule: schedule, Suspend: true})
			j.endScheduler()
			time.Sleep(1200 * time.Millisecond) // more than half of the way to the short tick
			j.enterAsModule()
			wantFailure(t, j.args("stop"), exit.Failure, "goes on, because robfig/cron", "end it in that program\n")
			j.want("trigger", `^job is triggered`)
			wantFailure(t, j.args("stop"), exit.Failure, "goes on", "its trigger is withdrawn")
			j.want("status", jobsHeader+`job +running(, suspended)?  `)
		})
	}
}
