package health

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var errDown = errors.New("the database is down")

// A script has a letter for each period: the check passes (p), fails (f), or hangs for that period (h). The states after each period
// are passing (P), failing (F), and unhealthy (U).
func TestStateFollowsTheChecks(t *testing.T) {
	for _, c := range []struct {
		script, want string
		threshold    int
	}{
		{"pfffp", "PFFUP", 0},
		{"ffpffp", "FFPFFP", 0},
		{"pfpf", "PUPU", 1},
		{"phhhhpp", "PPFFUPP", 0}, // a check that hangs counts when its period is over
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			letter := func() byte { return (c.script + "p")[time.Since(began)/time.Second] }
			m := New(Config{Period: time.Second, Threshold: c.threshold, Check: func(context.Context) error {
				for letter() == 'h' {
					time.Sleep(time.Second + time.Millisecond)
				}
				if letter() == 'f' {
					return errDown
				}
				return nil
			}})
			defer m.Start(t.Context())()
			got := ""
			for time.Sleep(time.Second / 2); ; time.Sleep(time.Second) {
				if got += state(m); len(got) == len(c.script) {
					break
				}
			}
			if got != c.want {
				t.Errorf("%s with threshold %d gives %s, want %s", c.script, c.threshold, got, c.want)
			}
		})
	}
}

func state(m *Monitor) string {
	switch {
	case m.Unhealthy().Err() != nil:
		return "U"
	case m.Passing():
		return "P"
	default:
		return "F"
	}
}

func TestUnhealthyHasTheErrorOfTheCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Config{Period: time.Second, Check: func(context.Context) error { return errDown }})
		unhealthy := m.Unhealthy()
		defer m.Start(t.Context())()
		if <-unhealthy.Done(); context.Cause(unhealthy) != errDown {
			t.Errorf("the cause is %v", context.Cause(unhealthy))
		}
	})
}

func TestCallersShareTheChecksUntilTheLastHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		m := New(Config{Period: time.Second, Check: func(context.Context) error { calls.Add(1); return nil }})
		want := func(when string, n int32, passing bool) {
			t.Helper()
			if calls.Load() != n || m.Passing() != passing {
				t.Errorf("%s: %d calls, passing %v; want %d, %v", when, calls.Load(), m.Passing(), n, passing)
			}
		}
		want("before the start", 0, false)
		ctx, cancel := context.WithCancel(t.Context())
		defer m.Start(ctx)()
		stop := m.Start(t.Context())
		time.Sleep(1500 * time.Millisecond)
		want("with two callers", 2, true)
		cancel()
		time.Sleep(time.Second)
		want("with one", 3, true)
		stop()
		time.Sleep(time.Minute)
		want("with none", 3, false)
	})
}

func TestCandidateWithoutACheckIsHealthy(t *testing.T) {
	m := New(Config{})
	defer m.Start(t.Context())()
	if state(m) != "P" || m.Recovered().Err() == nil {
		t.Errorf("its state is %s", state(m))
	}
}
