package cronjob

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// Suspend makes all replicas skip a job's ticks until Resume. Skipped ticks do not count as missed. A run in progress finishes normally.
// Redis stores the suspension, so one call on any Scheduler in the namespace is enough. To mirror a resource field, use Job.Suspend.
func (s *Scheduler) Suspend(ctx context.Context, name string) error {
	return s.request(ctx, "suspend", name, runs.Suspend)
}

// Resume undoes Suspend, but not Job.Suspend. The job continues with its next tick.
func (s *Scheduler) Resume(ctx context.Context, name string) error {
	return s.request(ctx, "resume", name, runs.Resume)
}

// Trigger makes one replica run a job now, or when the run in progress has ended, even if the job is suspended. It does not wait for the
// run. The run gets the time of the call as its tick, and moves no other tick. Several calls before the run starts result in one run.
func (s *Scheduler) Trigger(ctx context.Context, name string) error {
	return s.request(ctx, "trigger", name, runs.Trigger)
}

// ErrStopped is the cause of a run's context cancellation after Stop.
var ErrStopped = runs.ErrStopped

// Stop cancels the run in progress, on any replica, without waiting for it to return. The run counts as Cancelled, and is neither taken
// over nor retried. Stop also cancels a pending retry or trigger. Later ticks run as usual.
func (s *Scheduler) Stop(ctx context.Context, name string) error {
	return s.request(ctx, "stop", name, runs.Stop)
}

func (s *Scheduler) request(ctx context.Context, verb, name string, request runs.Request) error {
	keys, err := candidate.NewKeys(s.cfg.Namespace, name)
	job, isSet := s.job(name)
	if err == nil && !isSet {
		err = s.checkIsStored(ctx, keys)
	}
	if err == nil {
		err = request.Send(ctx, s.cfg.Manager, keys, job.Since)
	}
	if err != nil {
		return fmt.Errorf("cronjob: %s job %q: %w", verb, name, err)
	}
	return nil
}

var errUnknownJob = errors.New("neither this Scheduler nor Redis knows it: check its name and Config.Namespace")

func (s *Scheduler) checkIsStored(ctx context.Context, keys candidate.Keys) error {
	state, err := runs.ReadState(ctx, s.cfg.Manager, keys)
	switch {
	case state.Shown().IsScheduled():
		return nil
	case err != nil:
		return err
	default:
		return errUnknownJob
	}
}

// ErrRunning is returned by Forget while a replica is running the job.
var ErrRunning = runs.ErrRunning

// Forget is like Remove, but also deletes the job's last run, its history, and any suspension or trigger from Redis. Three small keys
// remain: :fence and :term keep the fencing tokens increasing if the name is reused, and :last-run records that the job was forgotten. With
// Redlock, a slow or unavailable node may keep the other keys too. The next job with this name ignores them.
//
// If the job has a Since, the other replicas end it too. Otherwise call Forget on every replica, because a replica that still has the job
// recreates it. The redlock forget command never ends a job: all replicas that have it recreate it, even with a Since.
//
// Forget returns ErrRunning while a replica is running the job. Retry later, as after any other error. Stop ends the run sooner.
func (s *Scheduler) Forget(ctx context.Context, name string) error {
	_, err := candidate.NewKeys(s.cfg.Namespace, name)
	if err == nil {
		err = s.removeAndWait(ctx, name)
	}
	if err == nil {
		settings := s.settings
		settings.FenceFloor = nil // The job's resource may be gone, and Forget writes nothing to that resource.
		err = settings.NewJob(name, s.cfg.Logger).Delete(ctx)
	}
	if err != nil {
		return fmt.Errorf("cronjob: forget job %q: %w", name, err)
	}
	return nil
}

// workerStopTimeout is how long Forget waits for a worker to stop. A worker that needs longer is taken to be in a run.
const workerStopTimeout = time.Second

// removeAndWait removes a job, and waits until this replica has stopped writing the job's keys.
func (s *Scheduler) removeAndWait(ctx context.Context, name string) error {
	w := s.remove(name)
	if w == nil {
		return nil
	}
	select {
	case <-w.ended:
		return nil
	case <-time.After(workerStopTimeout):
		return ErrRunning
	case <-ctx.Done():
		return ctx.Err()
	}
}
