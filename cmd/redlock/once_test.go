//go:build linux || darwin

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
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
