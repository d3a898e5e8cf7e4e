package redlockgocron

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// LockerConfig configures a Locker.
type LockerConfig struct {
	// Manager connects to the Redis that all schedulers share. Required.
	Manager *redlock.Manager

	// Namespace separates the jobs of different programs: a job's keys are {Namespace/job}:lease and {Namespace/job}:fence. Optional.
	Namespace string

	// Expiry is the lease TTL: the time after which a job can run again if its process has crashed. While the job runs, the lease is
	// renewed every third of Expiry. Default: 30s.
	Expiry time.Duration

	// MinHold is the minimum time between runs of a job. Redis keeps the lease for that long, and no process waits for it. It must be
	// shorter than every job's interval. Default: 500ms.
	MinHold time.Duration

	// FenceFloor returns the highest fencing token with which the job has written. The next token exceeds it, even if Redis has lost
	// its counter. It is called before each run. If it returns an error, the run is skipped. Optional.
	FenceFloor func(ctx context.Context, job string) (uint64, error)
}

// Locker lets one of several schedulers run a job at a time, with a lease for each run. It is a gocron.Locker, for
// gocron.WithDistributedLocker and gocron.WithDistributedJobLocker. It is safe for concurrent use, even by several schedulers.
type Locker struct {
	gate *runs.Gate

	mu   sync.Mutex
	held map[string]*run // by job
}

// NewLocker returns a Locker. An error names the invalid field.
func NewLocker(cfg LockerConfig) (*Locker, error) {
	gate, err := runs.NewGate(runs.Settings{Manager: cfg.Manager, Namespace: cfg.Namespace, Expiry: cfg.Expiry, FenceFloor: cfg.FenceFloor}, cfg.MinHold)
	if err != nil {
		return nil, fmt.Errorf("redlockgocron: LockerConfig.%w", err)
	}
	return &Locker{gate: gate, held: make(map[string]*run)}, nil
}

// Lock acquires the job's lease. gocron calls it before each run, and skips the run after an error: redlock.ErrNotAcquired if the tick is
// another scheduler's, or if Redis fails. redlock.QuorumError.Contended distinguishes the two. A Redis failure is retried for half the
// interval, up to a minute, and then logged with slog. If Redis may have lost the lease, as after a restart, Lock waits for up to Expiry:
// see redlock.WithLockDelay.
func (l *Locker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	turn, err := l.gate.Enter(ctx, job)
	if err != nil {
		if ctx.Err() == nil && !candidate.IsContended(err) {
			slog.ErrorContext(ctx, "Job does not run", "job", job, "error", err)
		}
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held[job] = &run{turn, l, job, runs.ErrUnknown}
	return l.held[job], nil
}

// Task returns a function for gocron.NewTask that runs fn. job is the job name, as set with gocron.WithName. fn's context ends when the
// run's lease is lost, or gocron stops the job. fence is the run's fencing token: send it with every write. Later runs have higher tokens.
// A panic in fn is logged with slog, and becomes the error gocron.ErrPanicRecovered.
//
// If the job has a different name, or its scheduler a different Locker, there is no lease and fn is not called. That is logged with slog,
// because gocron does not log job errors.
//
// Jobs without Task have a lease too, but are not notified of its loss, and their result is not recorded.
func (l *Locker) Task(job string, fn func(ctx context.Context, fence uint64) error) func(context.Context) error {
	if l.gate != nil {
		l.gate.Add(job)
	}
	return func(ctx context.Context) error {
		l.mu.Lock()
		r := l.held[job]
		l.mu.Unlock()
		if r == nil {
			err := fmt.Errorf("redlockgocron: there is no lease for job %q: name it with gocron.WithName, and give its scheduler this Locker", job)
			slog.ErrorContext(ctx, "Job does not run", "job", job, "error", err)
			return err
		}
		ctx, cancel := r.turn.RunContext(ctx)
		defer cancel()
		result := call(ctx, slog.With("job", job), func() error { return fn(ctx, r.turn.Epoch) })
		l.mu.Lock()
		defer l.mu.Unlock()
		r.result = result
		return result
	}
}

// run is the lease of one run of a job.
type run struct {
	turn   *runs.Turn
	locker *Locker
	job    string
	result error // guarded by Locker.mu
}

// Unlock records the result and releases the lease. gocron calls it after the run.
func (r *run) Unlock(ctx context.Context) error {
	l := r.locker
	l.mu.Lock()
	if l.held[r.job] == r { // the next run may have begun if this lease was lost
		delete(l.held, r.job)
	}
	result := r.result
	l.mu.Unlock()
	return r.turn.Finish(ctx, result)
}
