package redlockgocron

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/redlock"
)

// LockerConfig configures a Locker.
type LockerConfig struct {
	// Manager has the Redis that all schedulers share. Required.
	Manager *redlock.Manager

	// Namespace distinguishes the jobs of different programs: the keys of a job are {Namespace/job}:lease and {Namespace/job}:fence.
	// Optional.
	Namespace string

	// Expiry is the TTL of a lease: the time after which a job can run again if its process has crashed. While the job runs, the
	// lease is renewed every third of Expiry. Default: 30s.
	Expiry time.Duration

	// MinHold is the minimum time for which a run holds its lease. Schedulers do not tick at exactly the same moment, so without it a
	// short job could run once in each of them. It must exceed the difference between their clocks plus the time that an acquisition
	// takes, FenceFloor included. It must be shorter than the interval of each job. The shutdown of a scheduler waits for it. Default:
	// 500ms.
	MinHold time.Duration

	// FenceFloor returns the highest fencing token with which the job has written. The next token exceeds it, even if Redis has lost
	// its counter. It is called before each run. If it returns an error, the run is skipped. Optional.
	FenceFloor func(ctx context.Context, job string) (uint64, error)
}

// minExpiry is the shortest TTL that leaves time to renew a lease.
const minExpiry = 10 * time.Millisecond

// Locker lets one of several schedulers run a job at a time, with a lease for each run. It is a gocron.Locker, for
// gocron.WithDistributedLocker and gocron.WithDistributedJobLocker. It is safe for concurrent use, even by several schedulers.
type Locker struct {
	cfg LockerConfig

	mu        sync.Mutex
	held      map[string]*redlock.Lock    // by job
	witnesses map[string]*redlock.Witness // by job
}

// NewLocker returns a Locker. An error names the field of cfg.
func NewLocker(cfg LockerConfig) (*Locker, error) {
	if cfg.Manager == nil {
		return nil, errors.New("redlockgocron: LockerConfig.Manager is nil")
	}
	if cfg.Expiry != 0 && cfg.Expiry < minExpiry {
		return nil, fmt.Errorf("redlockgocron: LockerConfig.Expiry is %v: it must be at least %v", cfg.Expiry, minExpiry)
	}
	if cfg.MinHold < 0 {
		return nil, fmt.Errorf("redlockgocron: LockerConfig.MinHold is %v: it must be positive", cfg.MinHold)
	}
	if cfg.Expiry == 0 {
		cfg.Expiry = 30 * time.Second
	}
	if cfg.MinHold == 0 {
		cfg.MinHold = 500 * time.Millisecond
	}
	return &Locker{cfg: cfg, held: make(map[string]*redlock.Lock), witnesses: make(map[string]*redlock.Witness)}, nil
}

// Lock acquires the lease of the job. gocron calls it before each run, and skips the run after an error: redlock.ErrNotAcquired if
// another scheduler runs the job, or if Redis cannot be reached. Contended of the *redlock.QuorumError distinguishes the two.
// If Redis may have lost the lease, as after a restart, Lock waits for up to Expiry: see redlock.WithLockDelay.
func (l *Locker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	lock := l.cfg.Manager.NewLock(l.key(job, "lease"), l.options(job)...)
	if err := lock.TryLockAfterDelay(ctx); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held[job] = lock
	return &run{l, job, lock, time.Now()}, nil
}

func (l *Locker) key(job, what string) string {
	return fmt.Sprintf("{%s/%s}:%s", l.cfg.Namespace, job, what)
}

func (l *Locker) witness(job string) *redlock.Witness {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.witnesses[job] == nil {
		l.witnesses[job] = l.cfg.Manager.NewWitness(l.key(job, "lease"), l.key(job, "fence"), logr.Logger{})
	}
	return l.witnesses[job]
}

func (l *Locker) options(job string) []redlock.LockOption {
	options := []redlock.LockOption{
		redlock.WithExpiry(l.cfg.Expiry),
		redlock.WithAutoRenew(l.cfg.Expiry / 3),
		redlock.WithAttempts(1), // a second attempt could run the job after another scheduler has
		redlock.WithQuorumFencing(l.key(job, "fence")),
		redlock.WithLockDelay(l.witness(job)),
	}
	if l.cfg.FenceFloor != nil {
		options = append(options, redlock.WithFenceFloor(func(ctx context.Context) (uint64, error) { return l.cfg.FenceFloor(ctx, job) }))
	}
	return options
}

// Task returns a function for gocron.NewTask that runs fn. job is the name of the job, as set with gocron.WithName. The context of fn ends
// when the lease of the run is lost, or gocron stops the job. fence is the fencing token of the run: send it with every write of fn. Later
// runs have higher tokens.
//
// Without a lease fn is not called, because the job has another name, or its scheduler another Locker. That is logged with slog, as gocron
// does not log errors of jobs.
//
// Jobs without Task have a lease too, but do not learn of its loss.
func (l *Locker) Task(job string, fn func(ctx context.Context, fence uint64) error) func(context.Context) error {
	return func(ctx context.Context) error {
		l.mu.Lock()
		lock := l.held[job]
		l.mu.Unlock()
		if lock == nil {
			err := fmt.Errorf("redlockgocron: there is no lease for job %q: name it with gocron.WithName, and give its scheduler this Locker", job)
			slog.ErrorContext(ctx, "Job does not run", "job", job, "error", err)
			return err
		}
		ctx, cancel := lock.Context(ctx)
		defer cancel()
		return fn(ctx, lock.FencingToken())
	}
}

// run is the lease of one run of a job.
type run struct {
	locker   *Locker
	job      string
	lock     *redlock.Lock
	acquired time.Time
}

// Unlock waits for the end of MinHold and releases the lease. gocron calls it after the run. In a shutdown ctx has already ended, but
// Unlock still waits, because other schedulers may tick later.
func (r *run) Unlock(ctx context.Context) error {
	rest := time.NewTimer(time.Until(r.acquired.Add(r.locker.cfg.MinHold)))
	defer rest.Stop()
	select {
	case <-rest.C:
	case <-r.lock.Lost():
	}
	r.locker.forget(r.job, r.lock)
	return r.lock.Unlock(ctx)
}

func (l *Locker) forget(job string, lock *redlock.Lock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held[job] == lock { // the next run may have begun if this lease was lost
		delete(l.held, job)
	}
}
