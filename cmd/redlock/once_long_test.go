//go:build long && (linux || darwin)

package main

import (
	"context"
	"fmt"
	"os"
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

// untilFinished is the script of a job that runs until finish is called.
const untilFinished = `until [ -e "$0.finished" ]; do sleep 0.01; done`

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
