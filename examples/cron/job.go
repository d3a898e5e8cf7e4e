package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"
	_ "time/tzdata" // for images without a database of zones

	"github.com/ndyakov/go-redlock/cronjob"
)

// jobName is unique, because a namespace has no dots.
func jobName(namespace, name string) string { return namespace + "." + name }

// jobOf returns the job of a Task. With an error, that job has no ticks. Keeping the former schedule would divide the replicas,
// because one that starts later cannot know it.
func jobOf(task *Task) (cronjob.Job, error) {
	name, spec := jobName(task.Namespace, task.Name), task.Spec
	schedule, zone, err := parse(spec)
	if err != nil {
		schedule, zone = never{}, time.UTC
	}
	return cronjob.Job{
		Name:     name,
		Schedule: schedule,
		TimeZone: zone,
		Suspend:  spec.Suspend,
		// Kubernetes cuts off the fraction of the second, in which a former Task of this name may have run.
		Since: task.CreationTimestamp.Add(999 * time.Millisecond),
		Run: func(ctx context.Context, scheduled time.Time, fence uint64) error {
			return work(ctx, name, spec, scheduled, fence)
		},
	}, err
}

func parse(spec TaskSpec) (cronjob.Schedule, *time.Location, error) {
	if strings.Contains(spec.Schedule, "TZ=") { // Parse would name Job.TimeZone, which the author of a Task does not see
		return nil, nil, errors.New("spec.schedule: give the zone in spec.timeZone")
	}
	schedule, err := cronjob.Parse(spec.Schedule)
	if err != nil {
		return nil, nil, fmt.Errorf("spec.schedule: %w", err)
	}
	if spec.TimeZone == "Local" {
		return nil, nil, errors.New("spec.timeZone: Local may differ between replicas: give a name such as Europe/Berlin")
	}
	zone, err := time.LoadLocation(spec.TimeZone) // UTC if it is empty
	if err != nil {
		return nil, nil, fmt.Errorf("spec.timeZone: %w", err)
	}
	return schedule, zone, nil
}

type never struct{}

func (never) Next(time.Time) time.Time { return time.Time{} }

// work stands for yours. Send fence with each write, so that the receiver can refuse a run that has been taken over.
func work(ctx context.Context, name string, spec TaskSpec, scheduled time.Time, fence uint64) error {
	log := slog.With("job", name, "tick", scheduled, "fence", fence)
	log.Info("Work begins")
	select {
	case <-time.After(time.Duration(spec.WorkSeconds) * time.Second):
		log.Info("Work is done")
		return nil
	case <-ctx.Done():
		log.Info("Work is cut short", "err", context.Cause(ctx))
		return context.Cause(ctx)
	}
}
