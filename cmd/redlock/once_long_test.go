//go:build long && (linux || darwin)

package main

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestOnlyARunThatEndsByItselfCounts(t *testing.T) { // and not with EX_TEMPFAIL
	addrs := []string{redistest.Single(t)}
	failing := newMachines(t, addrs, "exit 3")
	if a, b := failing.start().code(), failing.start().code(); a != 3 || b != 0 {
		t.Errorf("exit codes %d and %d", a, b)
	}
	failing.wantRuns(1)
	killed := newMachines(t, addrs, "kill -9 $$")
	if a, b := killed.start().code(), killed.start().code(); a != 128+9 || b != 128+9 {
		t.Errorf("exit codes %d and %d", a, b)
	}
	killed.wantRuns(2)
	unable := newMachines(t, addrs, "exit 75")
	if a, b := unable.start().code(), unable.start().code(); a != 75 || b != 75 {
		t.Errorf("exit codes %d and %d", a, b)
	}
	unable.wantRuns(2)
}

// A job that is told to end may be incomplete.
func TestRunThatWasToldToEndCountsIfItSucceeds(t *testing.T) {
	addrs := []string{redistest.Single(t)}
	for code, runs := range map[int]int{0: 1, 1: 2} {
		m := newMachines(t, addrs, fmt.Sprintf(`trap 'exit %d' TERM; echo >"$0.ready"; while :; do sleep 0.01; done`, code))
		first := m.start()
		first.await("the job", func() bool { _, err := os.Stat(m.file + ".ready"); return err == nil })
		must.Succeed(t, first.Signal(syscall.SIGTERM))
		if got := first.code(); got != code {
			t.Errorf("exit code %d, want %d", got, code)
		}
		second := m.start()
		second.await("a second run, or the end", func() bool {
			text, _ := os.ReadFile(m.file)
			return strings.Count(string(text), "\n") == 2 || second.ended()
		})
		m.wantRuns(runs)
		second.Kill()
	}
}

func TestLastRunIsKnownWithOneOfThreeNodesDown(t *testing.T) {
	servers := redistest.StartN(t, 3)
	var addrs []string
	for _, s := range servers {
		addrs = append(addrs, s.Addr())
	}
	m := newMachines(t, addrs, "")
	servers[0].Kill()
	if code := m.start().code(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	servers[0].Restart() // it knows nothing of the run
	servers[1].Kill()
	if code := m.start().code(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	m.wantRuns(1)
}

func TestRunIsStoredWhenRedisIsBack(t *testing.T) {
	s := redistest.Start(t, redistest.WithArgs("--appendonly", "yes", "--appendfsync", "no")) // a busy disk must not delay replies
	m := newMachines(t, []string{s.Addr()}, untilFinished)
	first := m.start()
	first.await("the job", func() bool { _, err := os.Stat(m.file); return err == nil })
	s.Kill()
	m.finish()
	time.Sleep(time.Second)
	s.Restart()
	if code := first.code(); code != 0 {
		t.Errorf("exit code %d: %s", code, first.stderr.String())
	}
	if code := m.start().code(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	m.wantRuns(1)
}
