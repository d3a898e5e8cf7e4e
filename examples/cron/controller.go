package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ndyakov/go-redlock/cronjob"
)

// addController adds a Scheduler to mgr, and a controller that gives it one job for each Task.
func addController(mgr ctrl.Manager, cfg cronjob.Config) error {
	changes := make(chan event.GenericEvent)
	cfg.OnChange = func(ctx context.Context, job string) {
		namespace, name, _ := strings.Cut(job, ".")
		select {
		case changes <- event.GenericEvent{Object: &Task{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}}:
		case <-ctx.Done():
		}
	}
	jobs, err := cronjob.New(cfg)
	if err != nil {
		return err
	}
	if err := errors.Join(mgr.Add(jobs), mgr.AddHealthzCheck("jobs", jobs.Check)); err != nil {
		return err
	}
	needsLeader := false // any replica may run a tick, so each must know all jobs
	return ctrl.NewControllerManagedBy(mgr).
		For(&Task{}).
		WatchesRawSource(source.Channel(changes, &handler.EnqueueRequestForObject{})).
		WithOptions(controller.Options{NeedLeaderElection: &needsLeader}).
		Complete(&reconciler{api: mgr.GetClient(), uncached: mgr.GetAPIReader(), jobs: jobs})
}

type reconciler struct {
	api      client.Client
	uncached client.Reader
	jobs     *cronjob.Scheduler
}

func (r *reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var task Task
	if err := r.api.Get(ctx, req.NamespacedName, &task); apierrors.IsNotFound(err) {
		return r.forget(ctx, req)
	} else if err != nil {
		return ctrl.Result{}, err
	}
	job, specErr := jobOf(&task)
	if err := r.jobs.Set(job); err != nil {
		return ctrl.Result{}, err
	}
	status, err := r.jobs.Status(ctx, job.Name)
	if err != nil {
		return ctrl.Result{}, err
	}
	if specErr != nil { // not returned, because only an edit can mend it
		status.Problem = specErr.Error()
	}
	return ctrl.Result{}, r.writeStatus(ctx, &task, status)
}

// forget deletes the job of a deleted Task, as soon as its last run has ended.
func (r *reconciler) forget(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	job := jobName(req.Namespace, req.Name)
	r.jobs.Remove(job)
	// This replica's cache may be behind, and the keys may belong to a new Task of this name.
	if err := r.uncached.Get(ctx, req.NamespacedName, &Task{}); !apierrors.IsNotFound(err) {
		return ctrl.Result{}, err
	}
	err := r.jobs.Forget(ctx, job)
	if errors.Is(err, cronjob.ErrRunning) {
		return ctrl.Result{RequeueAfter: time.Second}, nil
	}
	return ctrl.Result{}, err
}

// writeStatus runs on all replicas. They derive the same status from the Task and from Redis, so one writes it and the others
// find nothing to do. Anything that differs between replicas, such as the current time, would make them overwrite each other.
func (r *reconciler) writeStatus(ctx context.Context, task *Task, s cronjob.Status) error {
	status := TaskStatus{
		ObservedGeneration: task.Generation,
		Active:             s.Running,
		Suspended:          s.Suspended,
		LastScheduleTime:   asStored(s.LastTick),
		LastSuccessfulTime: asStored(s.LastSuccess),
		NextScheduleTime:   asStored(s.NextTick),
		Problem:            s.Problem,
	}
	if equality.Semantic.DeepEqual(status, task.Status) {
		return nil
	}
	task.Status = status
	err := r.api.Status().Update(ctx, task)
	if apierrors.IsConflict(err) { // the newer version is reconciled when it arrives
		return nil
	}
	return client.IgnoreNotFound(err)
}

// asStored returns t as the API server stores it: in whole seconds.
func asStored(t time.Time) metav1.Time { return metav1.NewTime(t.Truncate(time.Second)) }
