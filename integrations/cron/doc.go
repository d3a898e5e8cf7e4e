// Package redlockcron runs jobs of github.com/robfig/cron/v3 on one of several processes at a time, with a Redis lease for each run.
//
//	leases, err := redlockcron.New(redlockcron.Config{Manager: manager, Namespace: "billing"})
//	...
//	c := cron.New()
//	c.AddJob("@hourly", leases.Job(ctx, "report", func(ctx context.Context, fence uint64) error {
//		return report(ctx, fence) // ctx ends when the lease is lost
//	}))
//	c.Start()
//
// A process skips a tick if another process has started a run since its previous tick, so clocks and start times may differ.
//
// Each run may be on a different process. If one leader should run all jobs, this package is not needed: start the Cron while the process
// leads.
//
//	err := election.Lead(ctx, cfg, func(ctx context.Context) error {
//		c := cron.New()
//		...
//		c.Start()
//		<-ctx.Done()
//		<-c.Stop().Done() // the lease is kept until the running jobs have returned
//		return context.Cause(ctx)
//	})
//
// # What is not guaranteed
//
// Two runs of a job do not overlap as long as the job returns soon after its context has ended. A paused process may write after another
// has started the next run. A database can reject such a write: it stores the highest fencing token, and accepts no lower one.
//
// A tick is missed if no scheduler is running at that moment, or if Redis stays unavailable. A run whose process dies is not taken over.
// Package github.com/ndyakov/go-redlock/cronjob handles both cases.
package redlockcron
