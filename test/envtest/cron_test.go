//go:build envtest

package envtest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// shortLease lets a tick be taken over before the next one is due.
const shortLease = "--lease-duration=4s"

// This test judges times, so it runs beside no other test.
func TestCronControllerCompletesEachDueTickOnce(t *testing.T) {
	c := newCronCluster(t)
	for range 3 {
		c.start()
	}
	every := func(name string, workSeconds int) *task {
		return c.create(name, tickEvery, taskSpec{"schedule": scheduleOf(tickEvery), "timeZone": "Asia/Kolkata", "workSeconds": workSeconds})
	}
	steady, edited, deleted, replaced := every("steady", 2), every("edited", 2), every("deleted", 3), every("replaced", 0)
	declared, ordered, broken := every("declared", 0), every("ordered", 0), every("broken", 0)
	all := []*task{steady, edited, deleted, replaced, declared, ordered, broken}
	for _, k := range all {
		k.await("has succeeded", func(s taskStatus) bool { return !s.LastSuccessfulTime.IsZero() })
	}

	editDuringARun(edited)
	declared.edit(noTicks, taskSpec{"suspend": true})
	ordered.change(noTicks, func() { must.Succeed(c.t, c.admin.Suspend(t.Context(), ordered.job)) })
	ordered.trigger()
	breakSpec(broken)
	triggerDuringARun(steady)
	deleted, replaced = deleteDuringARunAndCreateAgain(deleted), replaceAtOnce(replaced)

	killDuringARun(steady)
	rollOut(steady)

	declared.edit(tickEvery, taskSpec{"suspend": false})
	ordered.change(tickEvery, func() { must.Succeed(c.t, c.admin.Resume(t.Context(), ordered.job)) })
	broken.edit(tickEvery, taskSpec{"schedule": scheduleOf(tickEvery)})
	resumed := time.Now()
	all = []*task{steady, edited, deleted, replaced, declared, ordered, broken}
	for _, k := range all {
		interval := k.changes[len(k.changes)-1].interval
		k.await("runs, and knows its next tick", func(s taskStatus) bool {
			return s.LastScheduleTime.After(resumed) && s.NextScheduleTime.Sub(s.LastScheduleTime) == interval && s.Problem == ""
		})
	}

	for _, k := range all {
		k.edit(noTicks, taskSpec{"suspend": true})
	}
	c.checkQuiet(all)
	for _, k := range all {
		k.judge()
	}
	for _, k := range []*task{replaced, edited, deleted, ordered, broken} {
		k.delete()
		k.awaitForgotten()
	}
	c.checkLogs()

	loseRedis(steady, declared) // last, because the judge needs the history in Redis
}

// loseRedis lets Redis hang, and brings it back empty to one replica that remembers the jobs and two that do not. Both Tasks are
// suspended, and have run before.
func loseRedis(ticking, idle *task) {
	c := ticking.c
	ticking.edit(tickEvery, taskSpec{"suspend": false})
	run := ticking.awaitDone(ticking.awaitBegin().tick)
	known := ticking.await("has succeeded", func(s taskStatus) bool {
		return !s.Active && !s.LastSuccessfulTime.Before(run.end.Truncate(time.Second))
	})
	knownIdle := idle.status()

	c.redis.Stop()
	away := ticking.await("names Redis", func(s taskStatus) bool { return strings.Contains(s.Problem, "Redis") })
	if known.Problem = away.Problem; away != known {
		c.t.Errorf("without Redis the status is %+v, want %+v", away, known)
	}
	version := ticking.object.GetResourceVersion()
	created := time.Now()
	late := c.create("late", tickEvery, taskSpec{"schedule": scheduleOf(tickEvery)})
	for _, r := range c.alive() {
		r.awaitJob(late.job)
	}
	if took := time.Since(created); took > tickEvery {
		c.t.Errorf("without Redis a new Task reaches the Schedulers after %v", took)
	}
	time.Sleep(time.Until(created.Add(3 * time.Second)))
	if s := ticking.status(); ticking.object.GetResourceVersion() != version {
		c.t.Errorf("without Redis the status is written again: %+v", s)
	}

	for _, r := range c.alive()[1:] {
		r.kill()
	}
	c.redis.RestartEmpty()
	c.start()
	c.start()
	idle.edit(noTicks, taskSpec{"workSeconds": 1}) // the new generation shows that the status was written again
	knownIdle.ObservedGeneration++
	if s := idle.status(); s != knownIdle {
		c.t.Errorf("with an empty Redis the status is %+v, want %+v", s, knownIdle)
	}
	ticking.await("runs again", func(s taskStatus) bool {
		if s.LastScheduleTime.Before(known.LastScheduleTime) || s.LastSuccessfulTime.Before(known.LastSuccessfulTime) {
			c.t.Fatalf("the status has gone back from %+v to %+v", known, s)
		}
		return s.LastSuccessfulTime.After(known.LastSuccessfulTime) && s.Problem == ""
	})
	late.await("has succeeded", func(s taskStatus) bool { return !s.LastSuccessfulTime.IsZero() })
	ticking.checkOrder()
	if again := ticking.awaitRun("follows the outage", func(r cronRun) bool { return r.fence > run.fence }); !again.tick.After(run.tick) {
		c.t.Errorf("%v repeats a tick from before the outage", again)
	}
}

func editDuringARun(k *task) {
	run := k.awaitBegin()
	k.await("is active", func(s taskStatus) bool { return s.Active })
	k.edit(editedEvery, taskSpec{"schedule": scheduleOf(editedEvery), "workSeconds": 1})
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
	check(taskSpec{"timeZone": "UTC", "schedule": "61 * * * *"}, `spec.schedule: cronjob: schedule "61 * * * *": in the minute`)
}

func triggerDuringARun(k *task) {
	k.awaitBegin()
	k.trigger()
}

// deleteDuringARunAndCreateAgain hides the deletion from one replica, which must end the job all the same.
func deleteDuringARunAndCreateAgain(k *task) *task {
	c := k.c
	lagging, proxy := c.startBehindProxy()
	lagging.awaitJob(k.job)
	run := k.awaitBegin()
	proxy.Hold(redistest.ToClient)
	k.delete()
	ended := k.awaitRun("ends", func(r cronRun) bool { return r.fence == run.fence && !(r.end.IsZero() && r.cutShort.IsZero()) })
	if ended.cause != cronjob.ErrStopped.Error() {
		c.t.Errorf("the deletion has not stopped %v: its cause is %q", ended, ended.cause)
	}
	k.awaitForgotten()
	time.Sleep(time.Until(run.tick.Add(tickEvery + 2*time.Second))) // a tick passes, which belongs to nobody
	if runs := k.runs(); runs[len(runs)-1].fence != run.fence {
		c.t.Errorf("%s goes on after its deletion: %v", k.job, runs)
	}
	if !strings.Contains(lagging.Log(), "another replica has forgotten the job") {
		c.t.Errorf("replica %d has not learnt of the deletion from Redis", lagging.Pid())
	}
	k.awaitForgotten()
	k.checkTicks(k.runs())
	proxy.Release(redistest.ToClient)
	lagging.terminate()
	return startWithoutAPast(k.createAgain())
}

// replaceAtOnce freezes the replicas between the deletion and the creation, so that none forgets the job.
func replaceAtOnce(k *task) *task {
	k.awaitDone(k.awaitBegin().tick)
	k.checkTicks(k.runs())
	for _, r := range k.c.alive() {
		must.Succeed(k.c.t, r.Stop())
	}
	k.delete()
	next := k.createAgain()
	for _, r := range k.c.alive() {
		must.Succeed(k.c.t, r.Continue())
	}
	return startWithoutAPast(next)
}

// createAgain creates a Task with the name of k. It is suspended, so that no run of its own hides a past.
func (k *task) createAgain() *task {
	return k.c.create(k.object.GetName(), noTicks, taskSpec{"schedule": scheduleOf(tickEvery), "suspend": true})
}

func startWithoutAPast(k *task) *task {
	c, s := k.c, k.await("has a status", func(s taskStatus) bool { return s.Suspended })
	if !s.LastScheduleTime.IsZero() || !s.LastSuccessfulTime.IsZero() {
		c.t.Errorf("the new %s has the status %+v", k.job, s)
	}
	wait.For(c.t, "Redis shows no runs of the former "+k.job, func() bool { return len(k.history()) == 0 })
	k.edit(tickEvery, taskSpec{"suspend": false})
	return k
}

func killDuringARun(k *task) {
	run := k.awaitBegin()
	run.by.kill()
	k.c.start()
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
	k.c.start()
	for _, r := range slices.DeleteFunc(old, (*cronReplica).HasExited) {
		k.c.start()
		r.terminate()
	}
}
