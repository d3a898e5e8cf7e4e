package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/electiontest"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestStatusNamesRedisAndKeepsWhatItKnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task, redis := newTask("report", "@every 1h"), electiontest.New(t)
		api := newAPI(task)
		r := startReplica(t, api, redis.Manager)
		reconcileFor(t, r, task, 62*time.Minute)
		want := task.Status
		if want.LastScheduleTime.IsZero() || want.LastSuccessfulTime.IsZero() || want.Problem != "" {
			t.Fatalf("before the outage the status is %+v", want)
		}

		redis.Cut()
		reconcileFor(t, r, task, 100*time.Second)
		if want.Problem = redisIsAway; task.Status != want || !strings.Contains(task.Status.Problem, "Redis") {
			t.Errorf("in the outage the status is %+v, want %+v", task.Status, want)
		}

		// This replica has just started, and its Redis is empty. Without ticks, no new run hides a loss.
		task.Spec.Suspend = true
		must.Succeed(t, api.Update(t.Context(), task))
		reconcile(t, startReplica(t, api, electiontest.New(t).Manager), task)
		if want.Problem, want.Suspended, want.NextScheduleTime = "", true, (metav1.Time{}); task.Status != want {
			t.Errorf("after the outage the status is %+v, want %+v", task.Status, want)
		}
	})
}

func TestReplicaThatIsCutOffWritesOnceForEachOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task, redis := newTask("report", "@yearly"), electiontest.New(t)
		api := newAPI(task)
		cutOff, other := startReplica(t, api, redis.Manager), startReplica(t, api, redis.NewManager())
		for outage := range 2 {
			reconcileFor(t, cutOff, task, time.Minute)
			redis.Cut()
			began := time.Now()
			if pause := reconcile(t, cutOff, task); task.Status.Problem != redisIsAway || pause != retryPause {
				t.Errorf("in outage %d the problem is %q, and the pause %v", outage, task.Status.Problem, pause)
			}
			if took := time.Since(began); took > redisTimeout {
				t.Errorf("in outage %d the worker was busy for %v", outage, took)
			}
			reconcile(t, other, task)
			if reconcileFor(t, cutOff, task, time.Minute); task.Status.Problem != "" {
				t.Errorf("in outage %d the problem has come back: %q", outage, task.Status.Problem)
			}
			redis.Mend()
			time.Sleep(time.Minute)
		}
	})
}

func TestDeletionStopsTheRunOfAReplicaThatLags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task, redis := newTask("report", "@every 1m"), electiontest.New(t)
		task.Spec.WorkSeconds = 3600
		lagging := startReplica(t, newAPI(task), redis.Manager)
		isRunning := func() bool {
			status, err := lagging.jobs.Status(t.Context(), jobName(task.Namespace, task.Name))
			must.Succeed(t, err)
			return status.Running
		}
		if reconcileFor(t, lagging, task, 90*time.Second); !isRunning() {
			t.Fatal("the Task does not run")
		}

		informed := startReplica(t, newAPI(), redis.NewManager())
		time.Sleep(reconcile(t, informed, task))
		if pause := reconcile(t, informed, task); pause != 0 {
			t.Fatalf("the job is not forgotten yet: the next attempt is in %v", pause)
		}
		if reconcileFor(t, lagging, task, 5*time.Minute); isRunning() {
			t.Error("the replica that lags goes on with the job")
		}
	})
}

// newTask returns a Task that the API server has created just now.
func newTask(name, schedule string) *Task {
	return &Task{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name, UID: "first", CreationTimestamp: asStored(time.Now())},
		Spec:       TaskSpec{Schedule: schedule},
	}
}

func newAPI(tasks ...client.Object) client.Client {
	return fake.NewClientBuilder().WithScheme(newScheme()).WithStatusSubresource(&Task{}).WithObjects(tasks...).Build()
}

// startScheduler returns a Scheduler that runs until the test ends.
func startScheduler(t *testing.T, m *redlock.Manager) *cronjob.Scheduler {
	t.Helper()
	jobs, err := cronjob.New(cronjob.Config{Manager: m})
	must.Succeed(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- jobs.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		must.Succeed(t, <-ended)
	})
	synctest.Wait()
	return jobs
}

func startReplica(t *testing.T, api client.Client, m *redlock.Manager) *reconciler {
	t.Helper()
	return newReconciler(api, api, startScheduler(t, m))
}

// reconcile reconciles task and reads it again. It returns the pause that the reconciler asks for.
func reconcile(t *testing.T, r *reconciler, task *Task) time.Duration {
	t.Helper()
	key := client.ObjectKeyFromObject(task)
	result, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: key})
	must.Succeed(t, err)
	must.Succeed(t, client.IgnoreNotFound(r.api.Get(t.Context(), key, task)))
	return result.RequeueAfter
}

// reconcileFor reconciles task whenever the reconciler asks for it, until d has passed.
func reconcileFor(t *testing.T, r *reconciler, task *Task, d time.Duration) {
	t.Helper()
	end := time.Now().Add(d)
	for pause := reconcile(t, r, task); pause > 0 && pause <= time.Until(end); pause = reconcile(t, r, task) {
		time.Sleep(pause)
	}
	time.Sleep(time.Until(end))
}
