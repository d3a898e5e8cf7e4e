package cronjob

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// Status is the state of a job. All replicas with the same job read the same Status. Only the Problem can differ, for example if
// Config.FenceFloor fails on one replica.
type Status struct {
	// Running means that a run is in progress, on any replica.
	Running bool
	// Suspended means that Scheduler.Suspend or Job.Suspend is in effect.
	Suspended bool
	// Triggered means that Trigger was called, but its run has not started.
	Triggered bool

	// NextTick is zero if the job is suspended, or if its schedule has ended.
	NextTick time.Time
	// LastTick is the tick of the last run. It is zero before the first run.
	LastTick time.Time
	// LastSuccess is when the last successful run ended.
	LastSuccess time.Time

	// Problem explains why the job is not running as scheduled, or why its last run failed. It is "" if all is well.
	// https://github.com/ndyakov/go-redlock/blob/main/docs/jobs.md#a-job-that-does-not-run lists the causes.
	Problem string

	// Runs lists about 100 recent runs from the last 30 days, oldest first. Without the history, it has only the last run.
	Runs []Run
}

// Run is one call of a job's function. Its times come from its replica's clock.
type Run struct {
	// Fence is the fencing token of the run.
	Fence uint64
	// Identity is the Config.Identity of the replica that executed the run.
	Identity string
	Start    time.Time
	// End is zero during the run, and if the end is unknown.
	End    time.Time
	Result Result
	// Error is the failure message. Redis keeps it for the last run only.
	Error string
}

// Result says how a Run ended.
type Result string

const (
	Running   Result = "running"
	Succeeded Result = "succeeded"
	Failed    Result = "failed"
	// Cancelled means that Stop has ended the run.
	Cancelled Result = "cancelled"
	// Interrupted means that the run's process died, stopped or lost the lease.
	Interrupted Result = "interrupted"
	// Ended means that a command or another scheduler has run the job, and has stored none of the other results.
	Ended Result = "ended"
)

// Status reads a job's state from Redis. The Scheduler does not need to have the job or be running. If no replica has the job, the result
// is empty. Status returns an error while Redis is unavailable. Config.OnChange signals when to call it again.
func (s *Scheduler) Status(ctx context.Context, name string) (Status, error) {
	status, err := s.readStatus(ctx, name)
	if err != nil {
		return Status{}, fmt.Errorf("cronjob: status of job %q: %w", name, err)
	}
	return status, nil
}

func (s *Scheduler) readStatus(ctx context.Context, name string) (Status, error) {
	keys, err := candidate.NewKeys(s.cfg.Namespace, name)
	if err != nil {
		return Status{}, err
	}
	job, _ := s.job(name)
	sum, err := s.summarize(ctx, job, name, keys)
	if err != nil {
		return Status{}, err
	}
	if sum.Outcome == "" {
		return statusOf(sum, nil, job), nil
	}
	terms, err := sum.History(ctx, s.cfg.Manager, keys)
	if err != nil && !candidate.IsNoPermission(err) {
		return Status{}, err
	}
	return statusOf(sum, terms, job), nil
}

// summarize reads the state of a job. If this replica has a worker for the job, decide adds what Redis has lost or does not have yet.
func (s *Scheduler) summarize(ctx context.Context, job Job, name string, keys candidate.Keys) (*runs.Summary, error) {
	var f facts
	w := s.worker(name)
	if w != nil {
		f = w.snapshot() // The snapshot comes before the read, so it is ahead of Redis only after a loss of data.
	}
	state, held, err := runs.Observe(ctx, s.cfg.Manager, keys, 0)
	switch now := s.wallTime(); {
	case err != nil:
		return nil, err
	case w != nil:
		f.observeControl(state.Control)
		f.observe(state.Record, f.job(), now)
		f.held = held
		return decide(f, now).status, nil
	case state.Record.Through.Before(job.Since) && state.Shown().Since.Before(job.Since):
		return &runs.Summary{}, nil // The stored state belongs to a former job.
	default:
		return runs.NewSummary(state.Shown(), state.Requests(), held, now), nil
	}
}

func statusOf(sum *runs.Summary, terms []redlock.Term, job Job) Status {
	status := Status{
		Running: sum.IsRunning, Suspended: sum.IsSuspended || job.Suspend, Triggered: sum.IsTriggered,
		LastTick: sum.Tick, LastSuccess: sum.LastSuccess, Problem: sum.Problem().Text, Runs: runsOf(sum, terms),
	}
	if !status.Suspended {
		status.NextTick = sum.Next
	}
	return status
}

// runsOf returns all runs. Earlier runs come from the history. The last run comes from the record, which has more detail.
func runsOf(last *runs.Summary, terms []redlock.Term) (all []Run) {
	if last.Outcome == "" {
		return nil
	}
	for _, t := range terms {
		if t.Epoch < last.Fence {
			all = append(all, Run{Fence: t.Epoch, Identity: t.Identity, Start: t.Start, End: t.End, Result: resultOf(t.Reason)})
		}
	}
	return append(all, Run{
		Fence: last.Fence, Identity: last.Identity, Start: last.Start, End: last.End, Result: Result(last.LastOutcome()), Error: last.Error,
	})
}

func resultOf(reason redlock.EndReason) Result {
	switch {
	case reason == redlock.EndExpired || reason == redlock.EndGone:
		return Interrupted
	case slices.Contains([]Result{Succeeded, Failed, Cancelled, Interrupted}, Result(reason)):
		return Result(reason)
	default:
		return Ended
	}
}
