package main

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ndyakov/go-redlock/cronjob"
)

// statusOf runs on all replicas. They derive the same status from the Task and from Redis, so one writes it and the others find
// nothing to do. Anything that differs between replicas, such as the current time, would make them overwrite each other.
func statusOf(task *Task, s cronjob.Status) TaskStatus {
	return TaskStatus{
		ObservedGeneration: task.Generation,
		Active:             s.Running,
		Suspended:          s.Suspended,
		LastScheduleTime:   later(task.Status.LastScheduleTime, s.LastTick),
		LastSuccessfulTime: later(task.Status.LastSuccessfulTime, s.LastSuccess),
		NextScheduleTime:   asStored(s.NextTick),
		Problem:            s.Problem,
	}
}

// later never moves a time back. After Redis has lost its data, only the Task may still know it.
func later(known metav1.Time, t time.Time) metav1.Time {
	if t.After(known.Time) {
		return asStored(t)
	}
	return known
}

// asStored returns t as the API server stores it: in whole seconds.
func asStored(t time.Time) metav1.Time { return metav1.NewTime(t.Truncate(time.Second)) }

// redisIsAway is a fixed text, because the errors differ between replicas.
const redisIsAway = "Redis is unavailable or rejects the controller, so this status may be out of date: the log has the error"

// showOutage writes the problem once for each outage, and keeps the other fields. If only this replica is cut off, the others
// then take the problem back, and have the last word.
func (r *reconciler) showOutage(ctx context.Context, task *Task, cause error) error {
	job := jobName(task.Namespace, task.Name)
	if r.outageShown[job] == task.UID {
		return nil
	}
	status := task.Status
	status.Problem = redisIsAway
	if err := r.writeStatus(ctx, task, status); err != nil {
		return err
	}
	r.outageShown[job] = task.UID
	ctrl.LoggerFrom(ctx).Error(cause, "The status cannot be read from Redis; retrying")
	return nil
}

func (r *reconciler) writeStatus(ctx context.Context, task *Task, status TaskStatus) error {
	if equality.Semantic.DeepEqual(status, task.Status) {
		return nil
	}
	task.Status = status
	return r.api.Status().Update(ctx, task)
}
