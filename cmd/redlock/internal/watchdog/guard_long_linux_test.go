//go:build long || !race

package watchdog

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// The command ends when its worker has had SIGTERM, and leaves a new process behind. The SIGTERM for that one must skip the worker.
func TestEachProcessGetsOneSIGTERMAtALoss(t *testing.T) {
	const lease, text = time.Hour, `
		trap 'echo TERM >>command' TERM
		sh -c 'trap "echo TERM >>worker" TERM; echo >ready; until [ -e finish ]; do sleep 0.01; done' &
		until [ -e worker ]; do sleep 0.01; done
		sleep 600 &
		echo $! >late`
	for name, before := range map[string]func(s script){
		"Alone":        func(script) {},
		"AfterStop":    func(s script) { s.Stop(); s.read("command") },
		"AfterSIGTERM": func(s script) { s.Signal(syscall.SIGTERM, false); s.read("command") },
	} {
		t.Run(name, func(t *testing.T) {
			s := startScript(t, lease, text)
			s.read("ready")
			before(s)
			s.Extend(boottime.Now().Add(lease / 3))
			late := s.process("late")
			wait.For(t, "the new process is ended", func() bool { return !isRunning(late) })
			must.Succeed(t, os.WriteFile(filepath.Join(s.dir, "finish"), nil, 0o600))
			if !s.endsWithin(wait.Timeout) {
				t.Fatal("the worker does not end")
			}
			if command, worker := s.read("command"), s.read("worker"); command != "TERM\n" || worker != "TERM\n" {
				t.Errorf("the command got %q, and its worker %q", command, worker)
			}
		})
	}
}

// Each process of the chain forks and exits at once, so a listing of processes often shows none of them.
func TestChildThatKeepsForkingDoesNotOutliveTheRun(t *testing.T) {
	const text = `exec 9>lock; flock 9; hop() { if [ $1 = 0 ]; then exec sleep 30; fi; hop $(($1 - 1)) & }; hop 200`
	for range 3 {
		s := startWithGrace(t, time.Hour, time.Second, text)
		if !s.endsWithin(wait.Timeout) || exec.Command("flock", "-n", filepath.Join(s.dir, "lock"), "true").Run() != nil {
			t.Fatal("a process of the command still runs")
		}
	}
}
