package cronjob

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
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

func (s *Scheduler) request(ctx context.Context, verb, name string, send func(context.Context, *redlock.Manager, candidate.Keys) error) error {
	keys, err := s.keysOfKnownJob(ctx, name)
	if err == nil {
		err = send(ctx, s.cfg.Manager, keys)
	}
	if err != nil {
		return fmt.Errorf("cronjob: %s job %q: %w", verb, name, err)
	}
	return nil
}

var errUnknownJob = errors.New("neither this Scheduler nor Redis knows it: check its name and Config.Namespace")

func (s *Scheduler) keysOfKnownJob(ctx context.Context, name string) (candidate.Keys, error) {
	keys, err := candidate.NewKeys(s.cfg.Namespace, name)
	if _, isSet := s.job(name); err != nil || isSet {
		return keys, err
	}
	r, err := runs.Read(ctx, s.cfg.Manager, keys.LastRun)
	if err == nil && !r.IsScheduled() {
		err = errUnknownJob
	}
	return keys, err
}

// ErrRunning is the error of Forget while a replica runs the job.
var ErrRunning = runs.ErrRunning

// Forget is Remove, and also deletes the job's last run, history and suspension from Redis. Two small keys stay, so that its fencing
// tokens keep growing if the name comes back. Call it on every replica: one that still has the job stores it again.
//
// While a replica runs the job, the error is ErrRunning. Call Forget again later, as after any other error.
func (s *Scheduler) Forget(ctx context.Context, name string) error {
	_, err := candidate.NewKeys(s.cfg.Namespace, name)
	if err == nil {
		err = s.removeAndWait(ctx, name)
	}
	if err == nil {
		settings := s.settings()
		settings.FenceFloor = nil // its resource may be gone, and nothing is written there
		err = settings.NewJob(name, s.cfg.Logger).Forget(ctx)
	}
	if err != nil {
		return fmt.Errorf("cronjob: forget job %q: %w", name, err)
	}
	return nil
}

// workerEnds is ample for a worker that is not in a run.
const workerEnds = time.Second

// removeAndWait removes a job, and waits until this replica writes no more of its keys.
func (s *Scheduler) removeAndWait(ctx context.Context, name string) error {
	w := s.remove(name)
	if w == nil {
		return nil
	}
	select {
	case <-w.done:
		return nil
	case <-time.After(workerEnds):
		return ErrRunning
	case <-ctx.Done():
		return ctx.Err()
	}
}
