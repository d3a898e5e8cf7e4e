package cronjob

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// Suspend lets all replicas skip the ticks of a job until Resume. They do not count as missed. A run that has begun ends normally.
// Redis keeps the suspension, so one call on any Scheduler of the namespace is enough. For a field of a resource, use Job.Suspend.
func (s *Scheduler) Suspend(ctx context.Context, name string) error {
	return s.request(ctx, "suspend", name, runs.Suspend)
}

// Resume ends a Suspend, but not Job.Suspend. The job goes on with its next tick.
func (s *Scheduler) Resume(ctx context.Context, name string) error {
	return s.request(ctx, "resume", name, runs.Resume)
}

// Trigger lets one replica run a job now, or when the run in progress has ended, even if the job is suspended. It does not wait for
// that. The run gets the time of the call as its tick, and moves no other tick. Several calls before it begins give one run.
func (s *Scheduler) Trigger(ctx context.Context, name string) error {
	return s.request(ctx, "trigger", name, runs.Trigger)
}

// ErrStopped is the cause with which the context of a run ends after Stop.
var ErrStopped = runs.ErrStopped

// Stop ends the run that is in progress, on whichever replica. The run counts as Cancelled, and is neither taken over nor retried.
// Stop also withdraws a retry or a trigger that waits. Later ticks run as usual. It does not wait for the end of the run.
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

// ErrRunning is the error of Forget while a replica runs the job.
var ErrRunning = runs.ErrRunning

// Forget is Remove, and also deletes the job's last run, its history, and any suspension or trigger from Redis. Three small keys
// stay: :fence and :term keep the fencing tokens growing if the name comes back, and :last-run says that the job was forgotten.
// With Redlock, a node that is late or away may keep the other keys too. The next job with this name ignores them.
//
// If the job has a Since, the other replicas end it too. Otherwise call Forget on every replica, because a replica that still has
// the job begins it anew. The command redlock forget never ends a job: all replicas that have it begin it anew, even with a Since.
//
// While a replica runs the job, the error is ErrRunning. Call Forget again later, as after any other error. Stop ends the run sooner.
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
