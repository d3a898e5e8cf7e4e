//go:build long || !race

package cronjob

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestForgottenJobLeavesOnlyWhatKeepsItsTokensGrowing(t *testing.T) {
	for _, late := range []time.Duration{0, time.Millisecond, 20 * time.Millisecond, 300 * time.Millisecond, 5 * time.Second} {
		t.Run(fmt.Sprint("a node is late by ", late), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) { testForgetWithLateNode(t, w, late) })
		})
	}
}

func testForgetWithLateNode(t *testing.T, w *world, late time.Duration) {
	isRedlock := len(w.servers) > 1
	w.leaseDuration = longLease
	job := w.job(hourly, 10*time.Minute)
	a, b := w.start(0, job), w.start(time.Second, job)
	w.sleepUntil(65 * time.Minute)
	w.must(a.scheduler.Suspend)
	for _, r := range []*replica{a, b} {
		if err := r.scheduler.Forget(t.Context(), "job"); !errors.Is(err, ErrRunning) {
			t.Errorf("during a run the error is %v", err)
		}
	}
	w.sleepUntil(75 * time.Minute)
	if s := a.status(t); s.Runs[0].Result != Succeeded {
		t.Errorf("the run has not ended normally: %+v", s)
	}
	w.must(a.scheduler.Trigger)

	for _, r := range []*replica{a, b} {
		if isRedlock {
			r.links[0].Delay(bubble.ToServer, late)
		}
		w.must(r.scheduler.Forget)
	}
	time.Sleep(time.Second)
	w.wantOnlyLastingKeys()
	a.stop()
	b.stop()

	w.sleepUntil(150 * time.Minute)
	r := w.start(0)
	if isRedlock {
		r.links[2].Cut() // Now each majority has the node that was late.
	}
	setOn(t, job, r)
	w.sleepUntil(180*time.Minute + time.Second)
	if w.wantRuns(time.Hour, 1, 3); len(r.status(t).Runs) != 1 || w.hasLogged("error") {
		t.Errorf("the job has a past: %+v\n%s", r.status(t), &w.log)
	}
}

func TestReplicaThatLagsDoesNotGoOnWithAForgottenJob(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		job.Since = w.midnight
		a, lagging := w.start(0, job), w.start(time.Second, job)
		w.sleepUntil(65 * time.Minute)
		w.must(a.scheduler.Forget)
		setOn(t, job, lagging) // its reconciler is woken, and still finds the resource
		w.sleepUntil(330 * time.Minute)
		w.wantProblem(lagging, runs.ReasonForgotten, "another replica has forgotten the job")
		if w.wantRuns(time.Hour, 1); !a.lastRun(t).IsEmpty() || w.hasLogged("error") {
			t.Errorf("the record is %+v\n%s", a.lastRun(t), &w.log)
		}

		job.Since = time.Now()
		setOn(t, job, lagging)
		w.sleepUntil(361 * time.Minute)
		w.wantRuns(time.Hour, 1, 6)
	})
}
