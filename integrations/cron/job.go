package redlockcron

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	"github.com/robfig/cron/v3"

	"github.com/ndyakov/go-redlock/redlock"
)

// Config configures Leases.
type Config struct {
	// Manager has the Redis that all processes share. Required.
	Manager *redlock.Manager

	// Namespace distinguishes the jobs of different programs: the keys of a job are {Namespace/job}:lease and {Namespace/job}:fence.
	// Optional.
	Namespace string

	// Expiry is the TTL of a lease: the time after which a job can run again if its process has crashed. While the job runs, the
	// lease is renewed every third of Expiry. Default: 30s.
	Expiry time.Duration

	// MinHold is the minimum time for which a run holds its lease. Processes do not tick at exactly the same moment, so without it a short
	// job could run once in each process. It must exceed the difference between their clocks plus the time that an acquisition takes,
	// FenceFloor included. It must be shorter than the interval of each job. Default: 500ms.
	MinHold time.Duration

	// FenceFloor returns the highest fencing token with which the job has written. The next token exceeds it, even if Redis has lost
	// its counter. It is called before each run. If it returns an error, the run is skipped. Optional.
	FenceFloor func(ctx context.Context, job string) (uint64, error)

	// Logger receives the errors of jobs, and skipped runs. Default: cron.DefaultLogger, which prints errors only.
	Logger cron.Logger
}

// minExpiry is the shortest TTL that leaves time to renew a lease.
const minExpiry = 10 * time.Millisecond

// Leases makes jobs that run under leases. It is safe for concurrent use.
type Leases struct{ cfg Config }

// New returns Leases. An error names the field of cfg.
func New(cfg Config) (*Leases, error) {
	if cfg.Manager == nil {
		return nil, errors.New("redlockcron: Config.Manager is nil")
	}
	if cfg.Expiry != 0 && cfg.Expiry < minExpiry {
		return nil, fmt.Errorf("redlockcron: Config.Expiry is %v: it must be at least %v", cfg.Expiry, minExpiry)
	}
	if cfg.MinHold < 0 {
		return nil, fmt.Errorf("redlockcron: Config.MinHold is %v: it must be positive", cfg.MinHold)
	}
	if cfg.Expiry == 0 {
		cfg.Expiry = 30 * time.Second
	}
	if cfg.MinHold == 0 {
		cfg.MinHold = 500 * time.Millisecond
	}
	if cfg.Logger == nil {
		cfg.Logger = cron.DefaultLogger
	}
	return &Leases{cfg}, nil
}

// Job returns a cron.Job that runs fn, for Cron.AddJob. Of all jobs with the same name, in all processes, one runs at a time. A run is
// skipped if another process holds the lease, or if Redis cannot be reached. If Redis may have lost the lease, as after a restart,
// the run waits for up to Expiry: see redlock.WithLockDelay.
//
// The context of fn ends when the lease is lost or ctx ends. After the end of ctx no more runs begin. fence is the fencing token of the
// run: send it with every write of fn. Later runs have higher tokens. An error of fn is logged.
//
// To run an existing cron.Job, call its Run from fn.
func (l *Leases) Job(ctx context.Context, name string, fn func(ctx context.Context, fence uint64) error) cron.Job {
	witness := l.cfg.Manager.NewWitness(l.key(name, "lease"), l.key(name, "fence"), logr.Logger{})
	return cron.FuncJob(func() { l.run(ctx, name, witness, fn) })
}

func (l *Leases) run(ctx context.Context, name string, witness *redlock.Witness, fn func(ctx context.Context, fence uint64) error) {
	lock := l.cfg.Manager.NewLock(l.key(name, "lease"), append(l.options(name), redlock.WithLockDelay(witness))...)
	if err := lock.TryLockAfterDelay(ctx); err != nil {
		l.logSkipped(ctx, name, err)
		return
	}
	acquired := time.Now()
	defer func() {
		hold(lock, l.cfg.MinHold-time.Since(acquired))
		if err := lock.Unlock(ctx); err != nil {
			l.cfg.Logger.Error(err, "releasing the lease of a job", "job", name)
		}
	}()
	work, cancel := lock.Context(ctx)
	defer cancel()
	if err := fn(work, lock.FencingToken()); err != nil {
		l.cfg.Logger.Error(err, "job failed", "job", name)
	}
}

func (l *Leases) key(name, what string) string {
	return fmt.Sprintf("{%s/%s}:%s", l.cfg.Namespace, name, what)
}

func (l *Leases) options(name string) []redlock.LockOption {
	options := []redlock.LockOption{
		redlock.WithExpiry(l.cfg.Expiry),
		redlock.WithAutoRenew(l.cfg.Expiry / 3),
		redlock.WithAttempts(1), // a second attempt could run the job after another process has
		redlock.WithQuorumFencing(l.key(name, "fence")),
	}
	if l.cfg.FenceFloor != nil {
		options = append(options, redlock.WithFenceFloor(func(ctx context.Context) (uint64, error) { return l.cfg.FenceFloor(ctx, name) }))
	}
	return options
}

// logSkipped logs a skipped run: as an error, unless another process has the run.
func (l *Leases) logSkipped(ctx context.Context, name string, err error) {
	var quorum *redlock.QuorumError
	if ctx.Err() != nil || errors.As(err, &quorum) && quorum.Contended() {
		l.cfg.Logger.Info("skipped", "job", name, "reason", err)
		return
	}
	l.cfg.Logger.Error(err, "skipped", "job", name)
}

// hold keeps the lease for the rest of MinHold, even in a shutdown, because other processes may tick later.
func hold(lock *redlock.Lock, rest time.Duration) {
	timer := time.NewTimer(rest)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-lock.Lost():
	}
}
