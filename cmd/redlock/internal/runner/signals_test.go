//go:build linux || darwin

package runner

import (
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/watchdog"
)

func TestRunExitsOnlyIfASignalHasStoppedTheCommand(t *testing.T) {
	stopped := watchdog.Result{Code: 143, Stopped: true}
	for name, c := range map[string]struct {
		sig        syscall.Signal
		inTerminal bool
		ago        time.Duration
		result     watchdog.Result
		want       bool
	}{
		"SIGTERMAndAStepDown":     {sig: syscall.SIGTERM, ago: time.Hour, result: stopped, want: true},
		"SIGINTAndAStepDown":      {sig: syscall.SIGINT, result: stopped, want: true},
		"CtrlC":                   {sig: syscall.SIGINT, inTerminal: true, ago: time.Hour, want: true},
		"CtrlCAndAStepDown":       {sig: syscall.SIGINT, inTerminal: true, result: stopped},
		"SIGQUIT":                 {sig: syscall.SIGQUIT, want: true},
		"SIGQUITLongAgo":          {sig: syscall.SIGQUIT, ago: time.Hour},
		"SIGQUITAndALoss":         {sig: syscall.SIGQUIT, result: watchdog.Result{Code: 137, Lost: true}},
		"SIGWINCH":                {sig: syscall.SIGWINCH, want: true},
		"SIGWINCHAndACrash":       {sig: syscall.SIGWINCH, result: watchdog.Result{Code: 1}},
		"Resize":                  {sig: syscall.SIGWINCH, inTerminal: true},
		"Reload":                  {sig: syscall.SIGHUP},
		"HangUp":                  {sig: syscall.SIGHUP, inTerminal: true, want: true},
		"SignalThatEndsACommand":  {sig: syscall.SIGALRM, result: watchdog.Result{Code: 128 + int(syscall.SIGALRM)}, want: true},
		"SignalFromSomewhereElse": {sig: syscall.SIGALRM, result: watchdog.Result{Code: 137}},
	} {
		now, passed := time.Now(), newPassedSignals(c.inTerminal)
		passed.add(c.sig, c.inTerminal, now.Add(-c.ago))
		if got := passed.meanExit(c.result, now); got != c.want {
			t.Errorf("%s: redlock exits: %v", name, got)
		}
	}
}

func TestCommandThatEndsInTimeDoesNotFailForItsLeftovers(t *testing.T) {
	o := Options{TimeLimit: time.Hour}
	result := watchdog.Result{Leftovers: map[int]string{7: "sleep"}}
	if end := o.endingOf(result, newPassedSignals(false), true, time.Now()); end.Code != 0 || !end.counts() {
		t.Errorf("the run ends with %+v", end)
	}
}

func TestJobThatASignalHasEndedIsRepeated(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGHUP} {
		passed := newPassedSignals(false)
		passed.add(sig, false, time.Now())
		if new(Options).endingOf(watchdog.Result{Code: 128 + int(sig)}, passed, false, time.Now()).counts() {
			t.Errorf("%v: the run counts as done", sig)
		}
	}
}
