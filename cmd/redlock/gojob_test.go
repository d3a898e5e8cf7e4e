package main

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// goJob is the job "job" of a real Scheduler. Each run lasts until the test gives it a result.
type goJob struct {
	t       *testing.T
	server  *redistest.Server
	manager *redlock.Manager
	began   chan struct{}
	results chan error

	// Set by schedule.
	scheduler    *cronjob.Scheduler
	endScheduler func()
}

// newGoJob starts the server, and no Scheduler yet.
func newGoJob(t *testing.T) *goJob {
	t.Helper()
	j := &goJob{t: t, server: redistest.Start(t), began: make(chan struct{}, 100), results: make(chan error)}
	m, err := redlock.NewSingle(j.server.Client(), redlock.Config{OperationTimeout: time.Minute})
	must.Succeed(t, err)
	t.Cleanup(func() { _ = m.Close() })
	j.manager = m
	return j
}

// schedule runs a Scheduler until the test ends, and waits until Redis knows the job.
func (j *goJob) schedule(job cronjob.Job) {
	j.t.Helper()
	job.Name = "job"
	job.Run = func(ctx context.Context, _ time.Time, _ uint64) error {
		j.began <- struct{}{}
		select {
		case err := <-j.results:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	scheduler, err := cronjob.New(cronjob.Config{Manager: j.manager, Identity: "web-1", TerminationGracePeriod: time.Millisecond}, job)
	must.Succeed(j.t, err)
	ctx, cancel := context.WithCancel(j.t.Context())
	ended := make(chan error)
	go func() { ended <- scheduler.Run(ctx) }()
	j.scheduler = scheduler
	j.endScheduler = sync.OnceFunc(func() {
		cancel()
		must.Succeed(j.t, <-ended)
	})
	j.t.Cleanup(j.endScheduler)
	j.await("status", `JOB`)
}

func (j *goJob) awaitRun() {
	j.t.Helper()
	select {
	case <-j.began:
	case <-time.After(wait.Timeout):
		j.t.Fatal("no run begins")
	}
}

// runOnce triggers a run, and gives it a result.
func (j *goJob) runOnce(result error) {
	j.t.Helper()
	j.want("trigger", `^job is triggered\n$`)
	j.awaitRun()
	j.results <- result
}

func (j *goJob) args(command string, flags ...string) []string {
	return append([]string{command, "job", "--redis", j.server.Addr(), "--timeout", "1m"}, flags...)
}

// want checks the output of a subcommand for the job.
func (j *goJob) want(command, pattern string) {
	j.t.Helper()
	if out := succeed(j.t, j.args(command)...); !regexp.MustCompile(pattern).MatchString(out) {
		j.t.Errorf("%s does not match %s:\n%s", command, pattern, out)
	}
}

func (j *goJob) await(command, pattern string) {
	j.t.Helper()
	awaitMatch(j.t, pattern, func() string { return succeed(j.t, j.args(command)...) })
}

// enterAsModule begins a run as the modules for robfig/cron and gocron do.
func (j *goJob) enterAsModule() *runs.Turn {
	j.t.Helper()
	gate, err := runs.NewGate(runs.Settings{Manager: j.manager}, 20*time.Second)
	must.Succeed(j.t, err)
	turn, err := gate.Enter(j.t.Context(), "job")
	must.Succeed(j.t, err)
	return turn
}

func (j *goJob) renewalsMissed() int {
	j.t.Helper()
	var s struct{ RenewalsMissed int }
	must.Succeed(j.t, json.Unmarshal([]byte(succeed(j.t, j.args("status", "-o", "json")...)), &s))
	return s.RenewalsMissed
}

const (
	jobsHeader = `^JOB +STATE +NEXT RUN +LAST RUN +ON +TOOK +RESULT\n`
	runsHeader = `^EPOCH +ON +START +END +TOOK +RESULT\n`
	dateTime   = `\d{4}-\d\d-\d\d \d\d:\d\d:\d\d`
)

func TestJobThatHasNotRunShowsItsNextTick(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: cronjob.Every(5*time.Hour + 30*time.Minute + 50*time.Second)})
	j.want("status", jobsHeader+`job +idle +`+dateTime+` \(in 5h30m\) +- +- +- +waits for its first tick\n$`)
	j.await("history", `^The job has not run yet\.\n$`)
	wantFailure(t, j.args("step-down"), exit.Failure, "is a job, and has no leader", "redlock suspend")
}

func TestRunningJobIsNoElection(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: cronjob.Every(time.Second)})
	j.awaitRun()
	j.results <- errors.New("no database")
	j.awaitRun()
	j.results <- nil
	j.awaitRun()
	j.want("status", jobsHeader+`job +running +.* ago\) +web-1 +- +-\n$`)
	j.want("history", runsHeader+`\d+ +web-1 .* failed\n\d+ +web-1 .* succeeded\n\d+ +web-1 +`+dateTime+` +- +\S+ +running\n$`)
	wantFailure(t, j.args("step-down", "--wait=1s"), exit.Failure, "is a job, and has no leader", "redlock stop", "redlock suspend")
}

func TestRunMissesARenewalOnlyAfterAThirdOfItsLease(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	turn := j.enterAsModule()
	turn.LeaveToExpire()
	for left, want := range map[time.Duration]int{21 * time.Second: 0, 15 * time.Second: 1} { // of 30 s
		must.Succeed(t, j.server.Client().PExpire(t.Context(), "{/job}:lease", left).Err())
		if got := j.renewalsMissed(); got != want {
			t.Errorf("with %v left, %d renewals are missed, want %d", left, got, want)
		}
	}
	must.Succeed(t, j.server.Client().PExpire(t.Context(), "{/job}:lease", 15*time.Second).Err())
	j.want("status", jobsHeader+`job +running, not renewed +- `)
}

func TestJobOfAModuleShowsItsLastRun(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	turn := j.enterAsModule()
	j.want("history", runsHeader+`1 .* running\n`)
	must.Succeed(t, turn.Finish(t.Context(), errors.New("no database"))) // the lease stays for MinHold
	j.want("status", jobsHeader+`job +idle +- .* failed: no database\n$`)
	j.want("history", runsHeader+`1 +\S+ +`+dateTime+` +`+dateTime+` +\S+ +failed\n$`)
	must.Succeed(t, j.server.Client().PExpire(t.Context(), "{/job}:lease", 5*time.Second).Err())
	if missed := j.renewalsMissed(); missed != 0 {
		t.Errorf("a run that has ended has missed %d renewals", missed)
	}
	wantFailure(t, j.args("step-down", "--wait=1s"), exit.Failure, "is a job, and has no leader")
}

func TestLeaderUnderTheNameOfAJobIsShownAndStepsDown(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	must.Succeed(t, j.server.Client().Set(t.Context(), "{/job}:last-run", "web-0", runs.Keep).Err())
	runCandidate(t, j.server.Addr(), "", "job", "somebody")
	j.await("status", `^NAME .*\njob +somebody .*\n\nJOB .*\njob +idle `)
	j.want("history", `^EPOCH +LEADER .*\n1 +somebody .* leads\n$`)
	j.want("step-down", `^somebody has stepped down`)
}
