//go:build linux || darwin

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

const (
	forgotten  = `^job is forgotten; `
	unknownJob = `^No election or job "job" is known in the namespace "": redlock status -A lists all\.\n$`
)

// completions returns what the shell offers after a subcommand. It takes a process, because cobra cannot complete in parallel.
func (j *goJob) completions(command string) string {
	c := start(j.t, "", cobra.ShellCompRequestCmd, command, "--redis", j.server.Addr(), "")
	c.code()
	return strings.TrimSuffix(c.stdout.String(), ":4\n")
}

// onPage returns the rows that the web page gets first.
func (j *goJob) onPage() (rows []string) {
	j.t.Helper()
	url, interrupt := serve(j.t, "ui", "--redis", j.server.Addr(), "--timeout", "1m")
	defer interrupt()
	defer http.DefaultClient.CloseIdleConnections()
	resp, err := http.Get(strings.TrimSuffix(url, "/") + "/events")
	must.Succeed(j.t, err)
	defer resp.Body.Close()
	var state struct {
		Elections []struct {
			Name  string
			IsJob bool
		}
	}
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if text, _ := strings.CutPrefix(lines.Text(), "data: "); strings.HasPrefix(text, `{"time"`) {
			must.Succeed(j.t, json.Unmarshal([]byte(text), &state))
			break
		}
	}
	for _, e := range state.Elections {
		rows = append(rows, fmt.Sprint(e.Name, " is a job: ", e.IsJob))
	}
	return rows
}

// wantGone checks that nothing shows the job.
func (j *goJob) wantGone() {
	j.t.Helper()
	redis := "--redis=" + j.server.Addr()
	j.want("status", unknownJob)
	j.want("history", unknownJob)
	for _, args := range [][]string{{"status", redis}, {"status", "-A", redis}, {"status", "-n", "other", redis}} {
		if out := succeed(j.t, args...); strings.Count(out, "\n") != 2 || !strings.HasSuffix(out, "This Redis has no elections.\n") {
			j.t.Errorf("%q:\n%s", args, out)
		}
	}
	if out := succeed(j.t, "status", redis, "-o", "json"); out != "[]\n" {
		j.t.Errorf("the list in JSON is %s", out)
	}
	if names := j.completions("status") + j.completions("forget"); names != "" {
		j.t.Errorf("the shell offers %q", names)
	}
	if rows := j.onPage(); len(rows) > 0 {
		j.t.Errorf("the page shows %q", rows)
	}
	for _, command := range []string{"forget", "stop", "suspend"} {
		wantFailure(j.t, j.args(command), exit.Failure, `no job "job" is known`)
	}
}

func TestElectionUnderTheNameOfAForgottenJobIsShown(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	runGoJob(t, j.server, "job")
	j.want("forget", forgotten)
	runCandidate(t, j.server.Addr(), "", "job", "somebody")()
	j.want("status", `^NAME .*\njob +- +[1-9]\d* +- `)
	j.want("history", `^EPOCH +LEADER .*\n\d+ +somebody .* released\n$`)
	wantFailure(t, j.args("forget"), exit.Failure, "job is an election")
	if rows := j.onPage(); !slices.Equal(rows, []string{"job is a job: false"}) {
		t.Errorf("the page shows %q", rows)
	}
}

func TestForgetWaitsForARunAndThenAReplicaBeginsAnew(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly})
	j.want("trigger", `^job is triggered\n$`)
	j.awaitRun()
	wantFailure(t, j.args("forget"), exit.Failure, "it is running on web-1: use redlock stop, or wait")
	j.results <- nil
	j.await("history", `succeeded`)
	j.want("forget", forgotten)
	j.await("status", jobsHeader+`job +idle .* waits for its first tick\n$`)
	j.await("history", `^The job has not run yet\.\n$`)
}
