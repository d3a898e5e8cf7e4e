//go:build envtest

package envtest

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// shortLease lets a tick be taken over before the next one is due.
const shortLease = "--lease-duration=4s"

// The test judges times, so it runs alone.
func TestCronControllerCompletesEachDueTickOnce(t *testing.T) {
	c := newCronCluster(t)
	for range 3 {
		c.start(shortLease)
	}
	every := func(name string, workSeconds int) *task {
		return c.create(name, 0, taskSpec{"schedule": phase(0).schedule(), "timeZone": "Asia/Kolkata", "workSeconds": workSeconds})
	}
	steady, edited, deleted, replaced := every("steady", 2), every("edited", 2), every("deleted", 2), every("replaced", 0)
	declared, ordered, broken := every("declared", 0), every("ordered", 0), every("broken", 0)
	all := []*task{steady, edited, deleted, replaced, declared, ordered, broken}
	for _, k := range all {
		k.await("has succeeded", func(s taskStatus) bool { return !s.LastSuccessfulTime.IsZero() })
	}

	editDuringARun(edited)
	declared.edit(noTicks, taskSpec{"suspend": true})
	ordered.change(noTicks, func() { c.must(c.admin.Suspend(t.Context(), ordered.job)) })
	ordered.trigger()
	breakSpec(broken)
	triggerDuringARun(steady)
	deleted, replaced = deleteDuringARunAndCreateAgain(deleted), replaceAtOnce(replaced)

	killDuringARun(steady)
	rollOut(steady)

	declared.edit(0, taskSpec{"suspend": false})
	ordered.change(0, func() { c.must(c.admin.Resume(t.Context(), ordered.job)) })
	broken.edit(0, taskSpec{"schedule": phase(0).schedule()})
	resumed := time.Now()
	all = []*task{steady, edited, deleted, replaced, declared, ordered, broken}
	for _, k := range all {
		k.await("runs, and knows its next tick", func(s taskStatus) bool {
			return s.LastScheduleTime.After(resumed) && s.NextScheduleTime.Sub(s.LastScheduleTime) == tickEvery && s.Problem == ""
		})
	}

	for _, k := range all {
		k.edit(noTicks, taskSpec{"suspend": true})
	}
	c.checkQuiet(all)
	for _, k := range all {
		k.judge()
		k.delete()
		k.awaitForgotten()
	}
	c.checkLogs()
}

func editDuringARun(k *task) {
	run := k.awaitBegin()
	k.await("is active", func(s taskStatus) bool { return s.Active })
	k.edit(3, taskSpec{"schedule": phase(3).schedule(), "workSeconds": 1})
	if done := k.awaitDone(run.tick); done.fence != run.fence || done.end.Sub(done.begin) < 2*time.Second {
		k.c.t.Errorf("the edit has changed %v into %v", run, done)
	}
}

// breakSpec leaves k without a valid schedule, so that the former one must stop.
func breakSpec(k *task) {
	check := func(spec taskSpec, want string) {
		k.edit(noTicks, spec)
		if got := k.status().Problem; !strings.HasPrefix(got, want) {
			k.c.t.Errorf("the problem is %q, want %q", got, want)
		}
	}
	check(taskSpec{"timeZone": "Europe/Berlim"}, "spec.timeZone: unknown time zone Europe/Berlim")
	check(taskSpec{"timeZone": "UTC", "schedule": "61 * * * *"}, "spec.schedule: end of range (61)")
}

func triggerDuringARun(k *task) {
	k.awaitBegin()
	k.trigger()
}

func deleteDuringARunAndCreateAgain(k *task) *task {
	run := k.awaitBegin()
	k.delete()
	k.awaitDone(run.tick)
	k.awaitForgotten()
	time.Sleep(time.Until(run.tick.Add(tickEvery + time.Second))) // a tick passes, which belongs to nobody
	k.checkTicks(k.runs())
	return startWithoutAPast(k.createAgain())
}

// replaceAtOnce freezes the replicas between the deletion and the creation, so that none forgets the job.
func replaceAtOnce(k *task) *task {
	k.awaitDone(k.awaitBegin().tick)
	k.checkTicks(k.runs())
	for _, r := range k.c.alive() {
		k.c.must(r.Stop())
	}
	k.delete()
	next := k.createAgain()
	for _, r := range k.c.alive() {
		k.c.must(r.Continue())
	}
	return startWithoutAPast(next)
}

// createAgain creates a Task with the name of k. It is suspended, so that no run of its own hides a past.
func (k *task) createAgain() *task {
	return k.c.create(k.object.GetName(), noTicks, taskSpec{"schedule": phase(0).schedule(), "suspend": true})
}

func startWithoutAPast(k *task) *task {
	c, s := k.c, k.await("has a status", func(s taskStatus) bool { return s.Suspended })
	if !s.LastScheduleTime.IsZero() || !s.LastSuccessfulTime.IsZero() {
		c.t.Errorf("the new %s has the status %+v", k.job, s)
	}
	eventually(c.t, "Redis shows no runs of the former "+k.job, func() bool { return len(k.history()) == 0 })
	k.edit(0, taskSpec{"suspend": false})
	return k
}

func killDuringARun(k *task) {
	run := k.awaitBegin()
	run.by.kill()
	k.c.start(shortLease)
	if done := k.awaitDone(run.tick); done.by == run.by {
		k.c.t.Errorf("the kill came too late for %v", done)
	}
}

// rollOut replaces the replicas one by one. The first is told to stop during a run of k, and completes it.
func rollOut(k *task) {
	old := k.c.alive()
	run := k.awaitBegin()
	run.by.terminate()
	if done := k.awaitDone(run.tick); done.fence != run.fence {
		k.c.t.Errorf("SIGTERM has interrupted %v", run)
	}
	k.c.start(shortLease)
	for _, r := range slices.DeleteFunc(old, (*cronReplica).hasExited) {
		k.c.start(shortLease)
		r.terminate()
	}
}
