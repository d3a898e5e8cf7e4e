//go:build linux || darwin

package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestJobRunsIfRedisIsAwayAtItsStart(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	s.Kill()
	m := newMachines(t, []string{s.Addr()}, "")
	first, second := m.start(), m.start()
	time.Sleep(3 * time.Second)
	s.Restart()
	if a, b := first.code(), second.code(); a != 0 || b != 0 {
		t.Errorf("exit codes %d and %d: %s%s", a, b, first.stderr.String(), second.stderr.String())
	}
	m.wantRuns(1)
}

func TestOnceSaysWhatItWaitsForAndGivesUp(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	s.Client().Set(t.Context(), "{/hung}:lease", strings.Repeat("0", 40)+`:1:{"holderIdentity":"web-1","acquireTime":"2020-06-15T03:00:00Z"}`, time.Hour)
	c := start(t, "", "run", "hung", "--redis", s.Addr(), "--once", "--wait=5s", "--", "true")
	if code := c.code(); code != exit.NotAcquired || !strings.Contains(c.stderr.String(), "waiting for web-1, which has run hung since 2020-06") {
		t.Errorf("behind a hung run: exit code %d: %s", code, c.stderr.String())
	}
	s.Client().ConfigSet(t.Context(), "maxmemory", "1")
	c = start(t, "", "run", "job", "--redis", s.Addr(), "--once", "--lease-duration=1s", "--", "true")
	if code := c.code(); code != exit.Unreachable || !strings.Contains(c.stderr.String(), "OOM") {
		t.Errorf("on a full Redis: exit code %d: %s", code, c.stderr.String())
	}
}

func TestStatusShowsTheLastRunOfEachJob(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	s.Client().Set(t.Context(), "{/old}:last-run", "web-0", runs.Keep-time.Second) // format 1
	for name, want := range map[string]int{"old": 0, "nightly": 3} {
		if code := start(t, "", "run", name, "--redis", s.Addr(), "--once", "--identity=web-1", "--", "sh", "-c", "exit 3").code(); code != want {
			t.Errorf("%s: exit code %d, want %d", name, code, want)
		}
	}
	table := succeed(t, "status", "--redis", s.Addr())
	if !regexp.MustCompile(`^JOB.*\nnightly +idle +- +20.* ago\) +web-1 +\S+s +failed: exit code 3\nold .* web-0 .* ended\n$`).MatchString(table) {
		t.Error(table)
	}
}
