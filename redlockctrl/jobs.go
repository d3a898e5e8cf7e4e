package redlockctrl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"

	"sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

// ErrNoRedis means that [Manager.AddJobs] was called without a Redis address, as in "make run". The manager still works, so a program can
// continue without its jobs.
var ErrNoRedis = errors.New("jobs need Redis, which has no address")

// AddJobs adds scheduled jobs to the manager. Each tick runs on one replica, which need not be the leader. AddJobs also adds the liveness
// check "jobs", or "jobs-2" and so on in later calls. Call it before Start. Use the Scheduler to change the jobs later, but do not run it
// yourself. Without a Redis address, AddJobs returns [ErrNoRedis].
//
// The zero Config works: Manager, Identity, Logger and Registerer default to this manager's. The default Namespace is the election
// namespace, a dot, and [Config.Name], such as "billing.my-operator". So clusters with different names each run every tick, and after a
// rename all jobs start without records. To keep existing records, set Namespace to its previous value.
//
// A replica leaves ticks to the others while it cannot reach the API server, or fails [Config.CanWork] or cfg.CanWork. If that applies to
// all replicas, ticks still run, up to 30s late: see [cronjob.Config.CanWork]. With AndLease, only cfg.CanWork applies. A leader that steps
// down or loses the lease interrupts its runs without a grace period, and another replica repeats them.
//
// Job records are stored only in Redis, even with OrLease. See https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#jobs.
func (m *Manager) AddJobs(cfg cronjob.Config, jobs ...cronjob.Job) (*cronjob.Scheduler, error) {
	if m.Redis == nil {
		return nil, fmt.Errorf("redlockctrl: %w: give --%s, or set REDLOCK_REDIS", ErrNoRedis, m.addressFlag)
	}
	scheduler, err := cronjob.New(m.jobsConfig(cfg), jobs...)
	if err != nil {
		return nil, fmt.Errorf("redlockctrl: %w", err)
	}
	check := "jobs"
	if n := m.schedulers.Add(1); n > 1 { // A second check with the same name would replace the first.
		check = fmt.Sprintf("jobs-%d", n)
	}
	if err := m.AddHealthzCheck(check, scheduler.Check); err != nil {
		return nil, fmt.Errorf("redlockctrl: call AddJobs before Start: %w", err)
	}
	if err := m.Add(scheduler); err != nil {
		return nil, fmt.Errorf("redlockctrl: adding jobs: %w", err)
	}
	return scheduler, nil
}

// jobsConfig completes cfg with what the manager has.
func (m *Manager) jobsConfig(cfg cronjob.Config) cronjob.Config {
	name := url.PathEscape(m.election.Name) // A name may have a slash, and a namespace may not.
	cfg.Namespace = cmp.Or(cfg.Namespace, m.election.Namespace+"."+name)
	cfg.Manager = cmp.Or(cfg.Manager, m.Redis.Manager)
	cfg.Identity = cmp.Or(cfg.Identity, m.Lock.Identity())
	if cfg.Logger.IsZero() {
		cfg.Logger = m.election.Logger.WithName("jobs")
	}
	if cfg.Registerer == nil {
		cfg.Registerer = metrics.Registry
	}
	cfg.CanWork = checkAll(checkTerm(m.Lock.BaseContext()), m.election.CanWork, cfg.CanWork)
	return cfg
}

// checkTerm returns a check that fails once this replica steps down or has lost the lease. The manager releases the lease only after
// the runs have returned, so their grace period would keep the next leader waiting.
func checkTerm(leading context.Context) func(context.Context) error {
	return func(context.Context) error {
		if term := candidate.From(leading); term.Lease != nil {
			return term.StopCause()
		}
		return nil
	}
}

// checkAll returns a check that fails with the first error of checks. It skips those that are nil.
func checkAll(checks ...func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, check := range checks {
			if check == nil {
				continue
			}
			if err := check(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}
