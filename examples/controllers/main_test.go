package main

import (
	"testing"

	"github.com/go-logr/logr"
	"go.uber.org/goleak"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
	"github.com/ndyakov/go-redlock/internal/testkit/story"
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	goleak.VerifyTestMain(m, leftover.OfControllers()...)
}

func TestReplicasShareTheControllers(t *testing.T) {
	story.Happens(t, run, "All of it happened as it should")
}

func TestInterruptedDemoReturnsAnError(t *testing.T) { story.CanBeInterrupted(t, run) }

func TestRecorderFindsASecondLeaderAndAnOldEpoch(t *testing.T) {
	for _, second := range []leader{{"orders", "b", 2}, {"orders", "a", 1}} {
		r := newRecorder()
		r.add(leader{"orders", "a", 2})
		r.add(second)
		if err := r.await(t.Context(), second); err == nil {
			t.Errorf("%+v passes", second)
		}
	}
}
