package redlockcron

import (
	"context"
	"fmt"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// Config configures Leases.
type Config struct {
	// Manager connects to the Redis that all processes share. Required.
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

	// Logger receives job errors and skipped runs. Default: cron.DefaultLogger, which prints errors only.
	Logger cron.Logger
}

// Leases creates jobs that run under leases. It is safe for concurrent use.
type Leases struct {
	gate *runs.Gate
	log  cron.Logger
}

// New returns Leases. An error names the invalid field.
func New(cfg Config) (*Leases, error) {
	gate, err := runs.NewGate(runs.Settings{Manager: cfg.Manager, Namespace: cfg.Namespace, Expiry: cfg.Expiry, FenceFloor: cfg.FenceFloor}, cfg.MinHold)
	if err != nil {
		return nil, fmt.Errorf("redlockcron: Config.%w", err)
	}
	if cfg.Logger == nil {
		cfg.Logger = cron.DefaultLogger
	}
	return &Leases{gate, cfg.Logger}, nil
}

// Job returns a cron.Job that runs fn, for Cron.AddJob. Of all jobs with the same name, in all processes, one runs at a time. A run is
// skipped if another process is running the job, or has run it since this process's previous tick. Redis errors are retried for half the
// interval, up to a minute. If Redis may have lost the lease, as after a restart, the run waits for up to Expiry: see
// redlock.WithLockDelay.
//
// fn's context ends when the lease is lost or ctx ends. No run starts after ctx has ended. fence is the run's fencing token: send it with
// every write. Later runs have higher tokens. An error from fn is logged, and so is a panic, with its stack.
//
// To run an existing cron.Job, call its Run from fn.
func (l *Leases) Job(ctx context.Context, name string, fn func(ctx context.Context, fence uint64) error) cron.Job {
	l.gate.Add(name)
	return cron.FuncJob(func() {
		switch turn, err := l.gate.Enter(ctx, name); {
		case err == nil:
			l.run(ctx, name, turn, fn)
		case ctx.Err() != nil || candidate.IsContended(err):
			l.log.Info("skipped", "job", name, "reason", err)
		default:
			l.log.Error(err, "skipped", "job", name)
		}
	})
}

func (l *Leases) run(ctx context.Context, name string, turn *runs.Turn, fn func(context.Context, uint64) error) {
	result := runs.ErrUnknown
	defer func() {
		if err := turn.Finish(ctx, result); err != nil {
			l.log.Error(err, "releasing the lease of a job", "job", name)
		}
	}()
	work, cancel := turn.RunContext(ctx)
	defer cancel()
	result = runs.Call(func() error { return fn(work, turn.Epoch) })
	switch stack := runs.StackOf(result); {
	case stack != "":
		l.log.Error(result, "job failed", "job", name, "stack", stack)
	case result != nil:
		l.log.Error(result, "job failed", "job", name)
	}
}
