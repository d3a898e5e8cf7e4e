package redlockelect

import (
	"context"
	"errors"
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

func TestRestartedContainerLeadsAsSoonAsWithALease(t *testing.T) {
	ours, lease := besideLease(t, slow, func(w *world) time.Duration {
		first := w.startLeader()
		first.by.kill()
		time.Sleep(time.Second)
		w.start('a')
		return time.Second + w.takeover(first)
	})
	if ours > lease+time.Second/2 {
		t.Error("the new process is too late")
	}
}

func TestYoungFollowerLeadsAtOnceAfterSIGTERM(t *testing.T) {
	ours, _ := besideLease(t, slow, func(w *world) time.Duration {
		first := w.startLeader(releases)
		w.start('b')
		time.Sleep(3 * time.Second)
		first.by.cancel()
		return w.takeover(first)
	})
	if ours > time.Second/10 {
		t.Error("the follower is too late")
	}
}

func (w *world) cutOffLeader() term {
	first := w.startLeader()
	w.start('b')
	time.Sleep(w.lease)
	first.by.lacksAPI.Store(true)
	return first
}

func TestLeaderThatIsCutOffHasABareCauseAndLogsTheReason(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		first := w.cutOffLeader()
		w.nextTerm()
		if cause := context.Cause(first.ctx); cause != election.ErrSteppedDown {
			w.t.Errorf("the cause is %q, want the bare ErrSteppedDown", cause)
		}
		if !first.by.hasLogged("it could not renew its Kubernetes Lease") {
			w.t.Error("the log lacks the reason")
		}
	})
}

func TestWatchDogPassesWhileRedisCarriesTheLeader(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		dog := leaderelection.NewLeaderHealthzAdaptor(time.Second)
		first := w.startLeader(func(p *process) { p.config.WatchDog = dog })
		first.by.lacksAPI.Store(true)
		time.Sleep(time.Minute)
		first.by.kill() // client-go's Check has a data race with a running elector.
		<-first.by.exited
		if err := dog.Check(nil); err != nil || errors.Is(context.Cause(first.ctx), election.ErrLost) {
			w.t.Errorf("the WatchDog says %v, and the term has ended with %v", err, context.Cause(first.ctx))
		}
		if time.Sleep(2 * w.lease); dog.Check(nil) == nil {
			w.t.Error("the WatchDog does not notice that the renewals have stopped")
		}
	})
}

func TestLoopLeavesTheLeaseToOthersAfterAStepDown(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		first := w.startLeader(loops)
		w.isStock = true // This follower only polls.
		follower := w.start('b')
		if err := first.by.manager.RequestRelease(w.t.Context(), candidate.KeysOf("ns", "name").Lease); err != nil {
			w.t.Fatal(err)
		}
		next, took := w.nextTerm()
		if cause := context.Cause(first.ctx); next.by != follower || took > w.lease/2 || !errors.Is(cause, election.ErrSteppedDown) {
			w.t.Errorf("%s leads after %v, and the first term has ended with %v", next.by.config.Lock.Identity(), took, cause)
		}
	})
}

func TestOnNewLeaderGetsEachLeaderOnce(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		first, names := w.startLeader(releases), make(chan string, 10)
		w.start('b', func(p *process) { p.config.Callbacks.OnNewLeader = func(name string) { names <- name } })
		time.Sleep(w.lease)
		first.by.cancel()
		time.Sleep(w.lease)
		if len(names) != 2 || <-names != "a" || <-names != "b" {
			w.t.Error("the leaders are not a and then b")
		}
	})
}

func TestRestoreOfEtcdEndsTheCallOfTheLeader(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		first, restore := w.startLeader(), w.api.Snapshot()
		time.Sleep(w.lease)
		restore()
		if time.Sleep(2 * w.retry); !errors.Is(context.Cause(first.ctx), election.ErrLost) {
			w.t.Errorf("the cause of the term's context is %v", context.Cause(first.ctx))
		}
	})
}

func TestRollbackWaitsOnlyForALeaderThatDidNotCancel(t *testing.T) {
	rollBack := func(stop func(*process)) (took time.Duration) {
		inWorld(t, usual, func(w *world) {
			first := w.startLeader()
			w.isStock = true
			w.start('b')
			stop(first.by)
			took = w.takeover(first)
		})
		return took
	}
	cancelled, exited := rollBack(func(p *process) { p.cancel() }), rollBack((*process).kill)
	if cancelled > 24*time.Second || exited < 8*usual.lease {
		t.Errorf("client-go leads %v after a cancellation, and %v after an exit", cancelled, exited)
	}
}
