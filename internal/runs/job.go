package runs

import (
	"context"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/hook"
	"github.com/ndyakov/go-redlock/redlock"
)

// Settings are shared by all jobs of a process. FenceFloor may be nil.
type Settings struct {
	Manager             *redlock.Manager
	Namespace, Identity string
	Expiry              time.Duration
	FenceFloor          func(ctx context.Context, job string) (uint64, error)
	NoHistory           bool
}

// Job gives access to the lease, the last run and the requests of one job. Each run has a term of its own.
type Job struct {
	settings  *Settings
	candidate *candidate.Candidate
}

// NewJob returns a Job. It does no I/O.
func (s *Settings) NewJob(name string, log logr.Logger) *Job {
	cfg := candidate.Config{Manager: s.Manager, Namespace: s.Namespace, Name: name, Identity: s.Identity, NoHistory: s.NoHistory, Logger: log}
	if s.FenceFloor != nil {
		cfg.FenceFloor = func(ctx context.Context) (uint64, error) { return s.FenceFloor(ctx, name) }
	}
	return &Job{s, candidate.NewJob(cfg)}
}

// Acquire makes one attempt at a term whose epoch exceeds last, even if Redis has lost the counter.
func (j *Job) Acquire(ctx context.Context, last uint64) (*candidate.Term, error) {
	return j.candidate.Acquire(ctx, j.attempt(last))
}

func (j *Job) attempt(last uint64) candidate.Attempt {
	return candidate.Attempt{LeaseDuration: j.settings.Expiry, RenewEvery: j.settings.Expiry / 3, Floor: last}
}

// Holder returns who holds the lease. If Redis may have lost a lease, the read starts the lock delay and restores the counter.
func (j *Job) Holder(ctx context.Context) (candidate.Holder, error) {
	return j.candidate.Read(ctx, j.settings.Expiry)
}

// Read returns the last run.
func (j *Job) Read(ctx context.Context) (LastRun, error) {
	return Read(ctx, j.settings.Manager, j.candidate.Keys.LastRun)
}

// ReadControl returns the requests to the job, as they are stored.
func (j *Job) ReadControl(ctx context.Context) (Control, error) {
	return readControl(ctx, j.settings.Manager, j.candidate.Keys)
}

// Send stores a request. since is the Job.Since that the caller knows.
func (j *Job) Send(ctx context.Context, request Request, since time.Time) error {
	return request.Send(ctx, j.settings.Manager, j.candidate.Keys, since)
}

// Subscribe calls wake at the end of each term, and after each request. wake must not block.
func (j *Job) Subscribe(wake func()) hook.Subscription { return j.candidate.Subscribe(wake) }

// Write stores the last run.
func (j *Job) Write(ctx context.Context, t *candidate.Term, r LastRun) error {
	return Write(ctx, t, j.candidate.Keys.LastRun, r)
}

// HasRecord reports whether Redis has the last run. It usually costs one plain command.
func (j *Job) HasRecord(ctx context.Context) (bool, error) {
	if ttl, err := j.settings.Manager.TTL(ctx, j.candidate.Keys.LastRun); err != nil || ttl > 0 {
		return ttl > 0, err
	}
	r, err := j.Read(ctx) // A hook of the client that changes keys may not know PTTL.
	return r != LastRun{}, err
}
