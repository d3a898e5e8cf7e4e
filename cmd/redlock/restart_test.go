//go:build long && (linux || darwin)

package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// epochOfRun runs a job in a new process, which remembers nothing, and returns its epoch.
func epochOfRun(t *testing.T, s *redistest.Server, flag string) uint64 {
	t.Helper()
	c := start(t, "", "run", "job", "--once", "--within", "0", "--lease-duration", "8s", "--redis", s.Addr(), flag,
		"--", "sh", "-c", `echo "$REDLOCK_EPOCH"`)
	code := c.code()
	epoch, err := strconv.ParseUint(strings.TrimSpace(c.stdout.String()), 10, 64)
	if code != 0 || err != nil {
		t.Fatalf("exit code %d; stdout %q, stderr %q", code, c.stdout.String(), c.stderr.String())
	}
	return epoch
}

func TestVolatileEpochGrowsAfterAnEmptyRestart(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	epochOfRun(t, s, "--volatile=false") // leaves a record, so that the next run does not wait
	before := epochOfRun(t, s, "--volatile")
	s.RestartEmpty()
	if after := epochOfRun(t, s, "--volatile"); after <= before {
		t.Errorf("epoch %d follows %d", after, before)
	}
}

func TestNoWaitRunsItsJobAfterARestartOfRedis(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.WithArgs("--appendonly", "yes", "--appendfsync", "no")) // a busy disk must not delay replies
	before := epochOfRun(t, s, "--no-wait=false")
	s.Restart()
	if after := epochOfRun(t, s, "--no-wait"); after <= before {
		t.Errorf("epoch %d follows %d", after, before)
	}
}
