package resourcelock_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// The leader runs its elector again at once, and must leave the lease to the other candidate.
func TestElectorHandsOverOnRequest(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a := newCandidate(t, s.Manager(t), "a")
		ctx, cancel := a.lock.Context(t.Context())
		defer cancel()
		a.runIn(t, ctx)
		time.Sleep(time.Second)
		b := newCandidate(t, s.Manager(t), "b").run(t)
		time.Sleep(3 * retryPeriod)
		if err := election.RequestStepDown(t.Context(), s.Manager(t), "ns", "name"); err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		<-a.done
		if d := time.Since(begin); d > retryPeriod || !errors.Is(context.Cause(ctx), resourcelock.ErrSteppedDown) {
			t.Errorf("a stopped after %v, and its context ended with %v", d, context.Cause(ctx))
		}
		cancel() // The work has stopped.
		a.run(t)
		time.Sleep(3 * retryPeriod)
		if !b.elector.IsLeader() || a.stops() != 1 {
			t.Fatalf("b leads: %v; a stopped %d times", b.elector.IsLeader(), a.stops())
		}
		b.stop()
		<-b.done
		time.Sleep(3 * retryPeriod)
		if !a.elector.IsLeader() {
			t.Error("a does not take part again")
		}
	})
}

func TestManagerHandsOverOnRequest(t *testing.T) {
	lease, addr, d := redistest.Key(t), redistest.Single(t), new(diary)
	retry := 300 * time.Millisecond
	run := func(id string) <-chan error {
		lock := newLock(t, realManager(t, addr), lease, id)
		m := newCtrlManager(t, lock, func(o *manager.Options) { o.RetryPeriod = &retry })
		for _, r := range []manager.Runnable{lock, &work{id, d, lock}} {
			if err := m.Add(r); err != nil {
				t.Fatal(err)
			}
		}
		_, result := start(t, m)
		return result
	}
	result := run("a")
	d.await(t, "a begins under epoch 1")
	run("b")
	if err := election.RequestStepDown(t.Context(), realManager(t, addr), "ns", lease); err != nil {
		t.Fatal(err)
	}
	if err := <-result; !errors.Is(err, resourcelock.ErrSteppedDown) {
		t.Errorf("the manager ended with %v", err)
	}
	d.await(t, "b begins under epoch 2")
	if got, want := d.read(), []string{"a begins under epoch 1", "a ends", "b begins under epoch 2"}; !slices.Equal(got, want) {
		t.Errorf("happened %q, want %q", got, want)
	}
}

func read(t *testing.T, l rl.Interface) (*rl.LeaderElectionRecord, string) {
	t.Helper()
	r, raw, err := l.Get(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r, string(raw)
}
