// Package redlockgocron runs jobs of github.com/go-co-op/gocron/v2 on one of several schedulers at a time, with Redis leases.
//
// An [Elector] elects one scheduler, which runs all jobs until it stops or fails:
//
//	elector, err := redlockgocron.NewElector(election.Config{Manager: manager, Namespace: "billing", Name: "cron"})
//	...
//	go elector.Run(ctx)
//	s, err := gocron.NewScheduler(gocron.WithDistributedElector(elector))
//	...
//	s.NewJob(gocron.DurationJob(time.Minute), gocron.NewTask(elector.Task(report)))
//
// A [Locker] acquires a lease for each run, so that the jobs are distributed over the schedulers:
//
//	locker, err := redlockgocron.NewLocker(redlockgocron.LockerConfig{Manager: manager, Namespace: "billing"})
//	...
//	s, err := gocron.NewScheduler(gocron.WithDistributedLocker(locker))
//	...
//	s.NewJob(gocron.CronJob("0 3 * * *", false), gocron.NewTask(locker.Task("report", report)), gocron.WithName("report"))
//
// In both cases, report gets a context that ends when the lease is lost, and a fencing token:
//
//	func report(ctx context.Context, fence uint64) error
//
// With a Locker, a scheduler skips a tick if another scheduler has started a run since its previous tick, so clocks and start times may
// differ. Prefer the Elector only for jobs that depend on each other.
//
// # What is not guaranteed
//
// Two runs of a job do not overlap as long as the job returns soon after its context has ended. A paused process may write after another
// scheduler has taken over. A database can reject such a write: it stores the highest fencing token, and accepts no lower one.
//
// With an Elector, a tick during a handover may be missed, or run twice. A tick is missed if no scheduler is running at that moment, or if
// Redis stays unavailable. A run whose process dies is not taken over. Package github.com/ndyakov/go-redlock/cronjob handles both cases.
package redlockgocron
