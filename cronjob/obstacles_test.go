package cronjob

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestElectionWithTheNameOfAJobIsNamedAsTheCause(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(aligned(time.Minute), 0))
		c, err := candidate.New(candidate.Config{Manager: r.scheduler.cfg.Manager, Name: "job", Identity: "the-operator"})
		if err != nil {
			t.Fatal(err)
		}
		term, err := c.Acquire(t.Context(), candidate.Attempt{LeaseDuration: 15 * time.Second, RenewEvery: 2 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		w.sleepUntil(90 * time.Second)
		if !w.hasLogged("the-operator") || !w.hasLogged("if an election has the job's name") || r.metric("blocked") != 1 {
			t.Error("the log does not name the cause, or the job is not shown as blocked")
		}
		if err := term.Release(t.Context()); err != nil {
			t.Error(err)
		}
		w.sleepUntil(130 * time.Second)
		if w.wantRuns(time.Minute, 1, 2); r.metric("blocked") != 0 {
			t.Error("the job is still shown as blocked")
		}
	})
}

func TestLockDelayDoesNotDelayAJobOfEveryMinute(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(aligned(time.Minute), 0))
		w.sleepUntil(70 * time.Second)
		for _, s := range w.servers {
			s.Del("{/job}:term")
		}
		w.sleepUntil(121 * time.Second)
		if w.wantRuns(time.Minute, 1, 2); r.metric("lateness_seconds") != 0 {
			t.Errorf("the run is %v s late", r.metric("lateness_seconds"))
		}
	})
}

func TestNewJobIsKnownAtOnceOnAVolatileRedis(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.config.Volatile = true
		a, operator := w.start(0, w.job(hourly, 0)), w.start(0)
		w.start(time.Second, w.job(hourly, 0))
		for _, at := range []time.Duration{100 * time.Millisecond, 20 * time.Second, time.Minute} {
			w.sleepUntil(at)
			for _, r := range []*replica{a, operator} {
				if s := r.status(t); !s.NextTick.Equal(w.midnight.Add(time.Hour)) || s.Problem != "" || a.metric("blocked") != 0 {
					t.Errorf("at %v the status is %+v", at, s)
				}
			}
			w.must(operator.scheduler.Resume) // which refuses a job that is not known
		}
		w.sleepUntil(61 * time.Minute)
		if w.wantRuns(time.Hour, 1); w.hasLogged("error") {
			t.Errorf("an error is logged: %s", &w.log)
		}
	})
}

func TestFirstRunOnAVolatileRedisSaysWhyItWaitsAndThatIsNoError(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.config.Volatile = true
		w.sleepUntil(time.Hour - 5*time.Second)
		r := w.start(0, w.job(hourly, 0))
		time.Sleep(15 * time.Second)
		w.wantProblem(r, runs.ReasonLockDelay, "does not know the job yet")
		time.Sleep(17 * time.Second)
		if w.wantRuns(time.Hour, 1); w.hasLogged("error") {
			t.Errorf("an error is logged: %s", &w.log)
		}
	})
}

func TestFirstTriggerAfterARestartOfRedisRunsAtOnce(t *testing.T) {
	for _, isReplaced := range []bool{false, true} {
		t.Run(fmt.Sprint("the replica is replaced=", isReplaced), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				w.config.Volatile = true
				r := w.start(0, w.job(hourly, 0))
				w.sleepUntil(10 * time.Minute)
				if isReplaced {
					r.stop()
				}
				w.restartRedis(func(s *miniredis.Miniredis) { s.Del("{/job}:term") }, r)
				if isReplaced {
					r = w.start(0, w.job(hourly, 0))
				}
				w.sleepUntil(12 * time.Minute)
				w.must(r.scheduler.Trigger)
				w.wantRuns(time.Minute, 12)
			})
		})
	}
}

func TestOutageIsNamedWhenATickIsDueAndTheStatusKeepsWhatItKnew(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, 0))
		w.sleepUntil(119 * time.Minute)
		before, changes := r.status(t), r.changes.Load()
		r.each((*bubble.Link).Cut)
		time.Sleep(100 * time.Second)
		if r.reason() != runs.ReasonRedis || !w.hasLogged(`"reason"="redis"`) || r.changes.Load() == changes {
			t.Errorf("the reason is %q, or it is not logged, or OnChange is not called", r.reason())
		}
		w.restartRedis((*miniredis.Miniredis).FlushAll, r)
		time.Sleep(15 * time.Second)
		w.wantProblem(r, runs.ReasonLockDelay, "Redis has restarted")
		if s := r.status(t); !s.LastTick.Equal(before.LastTick) || !s.LastSuccess.Equal(before.LastSuccess) || !s.NextTick.Equal(before.NextTick) {
			t.Errorf("the status is %+v, and was %+v", s, before)
		}
		time.Sleep(time.Minute)
		w.wantRuns(time.Hour, 1, 2)
	})
}

func TestFenceFloorThatFailsIsNamed(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.fenceFloor = func(context.Context, string) (uint64, error) { return 0, errors.New("no database") }
		r := w.start(0, w.job(hourly, 0))
		time.Sleep(time.Minute)
		if w.wantProblem(r, runs.ReasonFenceFloor, "Config.FenceFloor"); !w.hasLogged("no database") {
			t.Errorf("the log lacks the error: %s", &w.log)
		}
	})
}
