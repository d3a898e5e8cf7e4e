//go:build linux || darwin

package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// machines run one job, which adds its epoch to a file.
type machines struct {
	t         *testing.T
	file      string
	args, job []string
}

func newMachines(t *testing.T, addrs []string, script string) machines {
	m := machines{t: t, file: filepath.Join(t.TempDir(), "runs"), args: []string{"run", redistest.Key(t), "--once"}}
	for _, addr := range addrs {
		m.args = append(m.args, "--redis", addr)
	}
	m.job = []string{"--", "sh", "-c", `echo "$REDLOCK_EPOCH" >>"$0"; ` + script, m.file}
	return m
}

func (m machines) start(flags ...string) *child {
	m.t.Helper()
	return start(m.t, "", append(append(m.args, flags...), m.job...)...)
}

// untilFinished is the script of a job that runs until finish is called.
const untilFinished = `until [ -e "$0.finished" ]; do sleep 0.01; done`

func (m machines) finish() {
	m.t.Helper()
	must.Succeed(m.t, os.WriteFile(m.file+".finished", nil, 0o600))
}

// wantRuns checks how often the job has run.
func (m machines) wantRuns(n int) {
	m.t.Helper()
	text, _ := os.ReadFile(m.file)
	if runs := strings.Count(string(text), "\n"); runs != n {
		m.t.Errorf("the job has run %d times, under the epochs %q; want %d", runs, text, n)
	}
}

func TestJobRunsOncePerTickOnThreeMachines(t *testing.T) {
	m := newMachines(t, []string{redistest.Single(t)}, "")
	early, late := m.start(), m.start()
	if a, b := early.code(), late.code(); a != 0 || b != 0 {
		t.Errorf("exit codes %d and %d: %s%s", a, b, early.stderr.String(), late.stderr.String())
	}
	latest := m.start("--log-level", "info") // its clock is behind: the others are done
	if code := latest.code(); code != 0 || !strings.Contains(latest.stderr.String(), "the command has already run") {
		t.Errorf("exit code %d: %s", code, latest.stderr.String())
	}
	m.wantRuns(1)

	time.Sleep(time.Second) // the next tick
	if code := m.start("--within", "500ms").code(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	m.wantRuns(2)
	if code := m.start("--within", "0").code(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	m.wantRuns(3)
}

func TestSignalEndsRunWhileRedisIsDownAfterTheCommand(t *testing.T) {
	s := redistest.Start(t)
	m := newMachines(t, []string{s.Addr()}, untilFinished)
	c := m.start("--lease-duration", "1h")
	c.await("the job", func() bool { _, err := os.Stat(m.file); return err == nil })
	s.Kill()
	m.finish()
	time.Sleep(time.Second) // for the command to end: if it is slower, it gets the first signal
	c.await("the end", func() bool {
		_ = c.Signal(syscall.SIGTERM)
		return c.ended()
	})
}

func TestCommandSkipsATickThatAJobInGoHasRun(t *testing.T) {
	addr := redistest.Single(t)
	m := newMachines(t, []string{addr}, "")
	conn, err := connect.To(addr)
	must.Succeed(t, err)
	defer conn.Close()
	ctx, stop := context.WithTimeout(t.Context(), wait.Timeout)
	defer stop()
	jobs, err := cronjob.New(cronjob.Config{Manager: conn.Manager}, cronjob.Job{
		Name: m.args[1], Schedule: cronjob.Every(500 * time.Millisecond),
		Run: func(context.Context, time.Time, uint64) error { stop(); return nil },
	})
	must.Succeed(t, err)
	must.Succeed(t, jobs.Run(ctx))
	key := candidate.KeysOf("", m.args[1]).LastRun
	before, err := runs.Read(t.Context(), conn.Manager, key)
	must.Succeed(t, err)

	if code := m.start().code(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	m.wantRuns(0)

	time.Sleep(time.Until(before.Next))
	if code := m.start("--within", "0").code(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	m.wantRuns(1)
	after, err := runs.Read(t.Context(), conn.Manager, key)
	if must.Succeed(t, err); !after.Through.Equal(before.Next) {
		t.Errorf("the ticks count from %v, want %v", after.Through, before.Next)
	}
}
