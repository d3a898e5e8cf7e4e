//go:build envtest

package envtest

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const (
	// tickEvery is the interval of the Tasks. A tick is missed only if a busy machine delays it for that long.
	tickEvery   = 5 * time.Second
	editedEvery = 6 * time.Second

	noTicks time.Duration = 0
)

func scheduleOf(interval time.Duration) string { return "@every " + interval.String() }

// change gives a Task other ticks. It reaches the replicas between from and to.
type change struct {
	from, to    time.Time
	interval    time.Duration
	isNewOrigin bool // the interval counts from this change, and not as before
}

// task is one resource from its creation to its deletion, with what the test has done to it.
type task struct {
	c        *cronCluster
	object   *unstructured.Unstructured
	job      string
	changes  []change
	triggers []time.Time // the ticks of triggered runs
}

type taskSpec map[string]any

type taskStatus struct {
	ObservedGeneration                                     int64
	Active, Suspended                                      bool
	LastScheduleTime, LastSuccessfulTime, NextScheduleTime time.Time
	Problem                                                string
}

func (c *cronCluster) sample() *unstructured.Unstructured {
	sample := c.read("sample.yaml")[0]
	sample.SetNamespace(c.namespace)
	return sample
}

func (c *cronCluster) create(name string, interval time.Duration, spec taskSpec) *task {
	c.t.Helper()
	k := &task{c: c, object: c.sample(), job: c.namespace + "." + name}
	k.object.SetName(name)
	k.object.Object["spec"] = map[string]any(spec)
	from := time.Now()
	must.Succeed(c.t, c.api.Create(c.t.Context(), k.object))
	k.noteChange(from, interval)
	return k
}

// change calls apply, waits until the status follows, and notes that the Task ticks at this interval from then on.
func (k *task) change(interval time.Duration, apply func()) {
	k.c.t.Helper()
	from := time.Now()
	apply()
	k.await("has seen the change", func(s taskStatus) bool {
		isStopped := s.Suspended || s.NextScheduleTime.IsZero()
		return s.ObservedGeneration == k.object.GetGeneration() && isStopped == (interval == noTicks)
	})
	k.noteChange(from, interval)
}

func (k *task) noteChange(from time.Time, interval time.Duration) {
	k.changes = append(k.changes, change{from: from, to: time.Now().Add(time.Second), interval: interval}) // a second for the other replicas
}

func (k *task) edit(interval time.Duration, spec taskSpec) {
	k.c.t.Helper()
	patch, err := json.Marshal(map[string]taskSpec{"spec": spec})
	must.Succeed(k.c.t, err)
	k.change(interval, func() {
		must.Succeed(k.c.t, k.c.api.Patch(k.c.t.Context(), k.object, client.RawPatch(types.MergePatchType, patch)))
	})
	_, k.changes[len(k.changes)-1].isNewOrigin = spec["schedule"]
}

// trigger waits until the run that it asks for is done.
func (k *task) trigger() {
	k.c.t.Helper()
	from := time.Now().Truncate(time.Millisecond)
	must.Succeed(k.c.t, k.c.admin.Trigger(k.c.t.Context(), k.job))
	to := time.Now()
	run := k.awaitRun("is triggered", func(r cronRun) bool { return !r.tick.Before(from) && !r.tick.After(to) && !r.end.IsZero() })
	k.triggers = append(k.triggers, run.tick)
}

func (k *task) delete() {
	k.c.t.Helper()
	from := time.Now()
	must.Succeed(k.c.t, k.c.api.Delete(k.c.t.Context(), k.object))
	k.noteChange(from, noTicks)
}

// awaitForgotten waits until Redis has only the keys that keep the job's fences growing, and its tombstone.
func (k *task) awaitForgotten() {
	k.c.t.Helper()
	wait.For(k.c.t, "the keys of "+k.job+" are gone", func() bool {
		keys, err := k.c.redis.Client().Keys(k.c.t.Context(), "{tasks/"+k.job+"}*").Result()
		must.Succeed(k.c.t, err)
		slices.Sort(keys)
		return slices.EqualFunc(keys, []string{":fence", ":last-run", ":term"}, strings.HasSuffix) && len(k.history()) == 0
	})
}

// since returns the time from which the first schedule counts.
func (k *task) since() time.Time { return k.object.GetCreationTimestamp().Add(999 * time.Millisecond) }

func (k *task) status() (s taskStatus) {
	k.c.t.Helper()
	must.Succeed(k.c.t, k.c.api.Get(k.c.t.Context(), client.ObjectKeyFromObject(k.object), k.object))
	text, err := json.Marshal(k.object.Object["status"])
	must.Succeed(k.c.t, err)
	must.Succeed(k.c.t, json.Unmarshal(text, &s))
	return s
}

func (k *task) await(what string, holds func(taskStatus) bool) (s taskStatus) {
	k.c.t.Helper()
	for deadline := time.Now().Add(wait.Timeout); ; time.Sleep(50 * time.Millisecond) {
		if s = k.status(); holds(s) {
			return s
		}
		if time.Now().After(deadline) {
			k.c.t.Fatalf("it did not happen within %v that %s %s: the status is %+v, after %v", wait.Timeout, k.job, what, s, k.runs())
		}
	}
}

// runs leaves out those of a former Task with this name.
func (k *task) runs() []cronRun {
	return slices.DeleteFunc(k.c.runsOf(k.job), func(r cronRun) bool { return r.tick.Before(k.changes[0].from) })
}

func (k *task) awaitRun(what string, matches func(cronRun) bool) cronRun {
	k.c.t.Helper()
	wait.For(k.c.t, "a run of "+k.job+" "+what, func() bool { return slices.ContainsFunc(k.runs(), matches) })
	runs := k.runs()
	return runs[slices.IndexFunc(runs, matches)]
}

// awaitBegin returns the next run as soon as it has begun.
func (k *task) awaitBegin() cronRun {
	k.c.t.Helper()
	now := time.Now()
	return k.awaitRun("begins", func(r cronRun) bool { return r.begin.After(now) })
}

// awaitDone returns the run that completes a tick.
func (k *task) awaitDone(tick time.Time) cronRun {
	k.c.t.Helper()
	return k.awaitRun("is done", func(r cronRun) bool { return r.tick.Equal(tick) && !r.end.IsZero() })
}

// history returns the runs that Redis has recorded.
func (k *task) history() []cronjob.Run {
	k.c.t.Helper()
	status, err := k.c.admin.Status(k.c.t.Context(), k.job)
	must.Succeed(k.c.t, err)
	return status.Runs
}
