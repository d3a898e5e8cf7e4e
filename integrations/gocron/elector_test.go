package redlockgocron

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

// runCandidate runs an Elector until stop.
func runCandidate(t *testing.T, m *redlock.Manager) (e *Elector, stop func()) {
	t.Helper()
	e, err := NewElector(election.Config{Manager: m, Namespace: "ns", Name: "cron"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- e.Run(ctx) }()
	return e, func() {
		t.Helper()
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	}
}

func TestElectorRunsJobsOnOneOfThreeSchedulers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, client := bubble.Redis(t)
		const every = time.Second
		var runs [3]atomic.Int32
		var epochs [3]atomic.Uint64
		var stops [3]func()
		leader := func() int {
			for i := range runs {
				if runs[i].Load() > 0 {
					return i
				}
			}
			return -1
		}
		for i := range runs {
			e, leave := runCandidate(t, manager(t, client()))
			stop := schedule(t, every, every, "job", e.Task(func(ctx context.Context, epoch uint64) error {
				runs[i].Add(1)
				epochs[i].Store(epoch)
				if known, _ := election.EpochFrom(ctx); known != epoch {
					t.Errorf("the context knows epoch %d, and fn got %d", known, epoch)
				}
				return nil
			}), gocron.WithDistributedElector(e))
			stops[i] = func() { stop(); leave() }
		}
		time.Sleep(10*every + every/2)
		first := leader()
		if total := runs[0].Load() + runs[1].Load() + runs[2].Load(); total != 10 || runs[first].Load() != 10 {
			t.Fatalf("in 10 ticks the schedulers ran the job %d, %d and %d times", runs[0].Load(), runs[1].Load(), runs[2].Load())
		}

		stops[first]()
		runs[first].Store(0)
		time.Sleep(10 * every)
		second := leader()
		if second < 0 || runs[second].Load() != 10 || epochs[second].Load() <= epochs[first].Load() {
			t.Errorf("after the handover the schedulers ran the job %d, %d and %d times in 10 ticks", runs[0].Load(), runs[1].Load(), runs[2].Load())
		}
		for i, stop := range stops {
			if i != first {
				stop()
			}
		}
	})
}

func TestElectorKeepsTheLeaseUntilTheTaskHasReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, client := bubble.Redis(t)
		a, leaveA := runCandidate(t, manager(t, client()))
		synctest.Wait()
		b, leaveB := runCandidate(t, manager(t, client()))
		synctest.Wait()
		idle := b.Task(func(context.Context, uint64) error { t.Error("a task runs where nobody leads"); return nil })
		if err := idle(t.Context()); !errors.Is(err, ErrNotLeader) {
			t.Errorf("a task of a scheduler that does not lead: %v", err)
		}

		ended := make(chan error, 1)
		go func() {
			ended <- a.Task(func(ctx context.Context, _ uint64) error {
				<-ctx.Done()
				time.Sleep(time.Minute) // four times the lease
				if a.IsLeader(ctx) == nil || b.IsLeader(ctx) == nil {
					t.Error("runs can begin while the last one of a term still runs")
				}
				return context.Cause(ctx)
			})(t.Context())
		}()
		synctest.Wait()
		leaveA()
		if err := <-ended; !errors.Is(err, election.ErrStopping) {
			t.Errorf("the cause for the task is %v", err)
		}
		time.Sleep(time.Second)
		if err := b.IsLeader(t.Context()); err != nil {
			t.Errorf("a second after the task has returned: %v", err)
		}
		leaveB()
	})
}

func TestTaskEndsWithItsJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, client := bubble.Redis(t)
		e, leave := runCandidate(t, manager(t, client()))
		synctest.Wait()
		removed := errors.New("removed")
		job, remove := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Second, func() { remove(removed) })
		err := e.Task(func(ctx context.Context, _ uint64) error {
			<-ctx.Done()
			return context.Cause(ctx)
		})(job)
		if !errors.Is(err, removed) || e.IsLeader(t.Context()) != nil {
			t.Errorf("the cause for the task is %v", err)
		}
		leave()
	})
}

func TestNewElectorReturnsTheErrorOfTheElection(t *testing.T) {
	if _, err := NewElector(election.Config{}); err == nil {
		t.Error("an election without a Manager is possible")
	}
}
