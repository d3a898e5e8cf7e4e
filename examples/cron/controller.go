package main

import (
	"context"
	"errors"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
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
	// The default back-off would keep a status out of date for minutes after an API server outage.
	backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[ctrl.Request](5*time.Millisecond, retryPause)
	return ctrl.NewControllerManagedBy(mgr).
		For(&Task{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&Task{}, handler.Funcs{UpdateFunc: reconcileSoon}).
		WatchesRawSource(source.Channel(changes, &handler.EnqueueRequestForObject{})).
		WithOptions(controller.Options{NeedLeaderElection: &needsLeader, RateLimiter: backoff}).
		Complete(newReconciler(mgr.GetClient(), mgr.GetAPIReader(), jobs))
}

// reconcileSoon answers a new status after a pause. Replicas can disagree for some seconds after an outage, and would otherwise
// overwrite each other as fast as they can.
func reconcileSoon(_ context.Context, e event.UpdateEvent, queue workqueue.TypedRateLimitingInterface[ctrl.Request]) {
	queue.AddAfter(ctrl.Request{NamespacedName: client.ObjectKeyFromObject(e.ObjectNew)}, time.Second)
}

const (
	redisTimeout = 2 * time.Second // there is one worker, so the edits of other Tasks wait for this long
	retryPause   = 5 * time.Second
	refreshPause = time.Minute // OnChange does not report an outage between two ticks
)

// after reconciles again after a pause. Edits go first, however many Tasks wait for a Redis that hangs.
func after(pause time.Duration) ctrl.Result {
	priority := handler.LowPriority
	return ctrl.Result{RequeueAfter: pause, Priority: &priority}
}

type reconciler struct {
	api      client.Client
	uncached client.Reader
	jobs     *cronjob.Scheduler

	outageShown map[string]types.UID // the Task of each job that has been told of the present outage; only the one worker uses it
}

func newReconciler(api client.Client, uncached client.Reader, jobs *cronjob.Scheduler) *reconciler {
	return &reconciler{api: api, uncached: uncached, jobs: jobs, outageShown: make(map[string]types.UID)}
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

	redisCtx, cancel := context.WithTimeout(ctx, redisTimeout)
	defer cancel()
	status, err := r.jobs.Status(redisCtx, job.Name)
	if err != nil {
		return resultOf(r.showOutage(ctx, &task, err), retryPause)
	}
	delete(r.outageShown, job.Name)
	if specErr != nil { // not returned, because only an edit can mend it
		status.Problem = specErr.Error()
	}
	return resultOf(r.writeStatus(ctx, &task, statusOf(&task, status)), refreshPause)
}

// resultOf ends a reconcile that has tried to write the status.
func resultOf(err error, pause time.Duration) (ctrl.Result, error) {
	if err == nil || apierrors.IsConflict(err) { // the newer version is reconciled when it arrives
		return after(pause), nil
	}
	return ctrl.Result{}, client.IgnoreNotFound(err)
}

// forget stops the run of a deleted Task, and then deletes its job. That also ends the job on replicas whose cache is behind.
func (r *reconciler) forget(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	job := jobName(req.Namespace, req.Name)
	r.jobs.Remove(job)
	delete(r.outageShown, job)
	// This replica's cache may be behind, and the keys may belong to a new Task of this name.
	if err := r.uncached.Get(ctx, req.NamespacedName, &Task{}); !apierrors.IsNotFound(err) {
		return ctrl.Result{}, err
	}

	redisCtx, cancel := context.WithTimeout(ctx, redisTimeout)
	defer cancel()
	err := r.jobs.Forget(redisCtx, job)
	if errors.Is(err, cronjob.ErrRunning) {
		if err = r.jobs.Stop(redisCtx, job); err == nil {
			return after(time.Second), nil
		}
	}
	if err != nil { // not returned, because the pause would grow to many minutes
		ctrl.LoggerFrom(ctx).Info("The job is not forgotten yet; retrying", "err", err)
		return after(retryPause), nil
	}
	return ctrl.Result{}, nil
}
