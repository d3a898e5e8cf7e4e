// Package cronjob runs scheduled jobs on one of several replicas, once per tick, across deployments and outages.
//
// A tick is a time at which a job is due, such as 03:00 today. A run is one call of the job's function. Every replica has a [Scheduler]
// with the same jobs, and there is no leader. The replica whose clock reaches a tick first takes the job's lease in Redis, and records its
// run there. The others find that record and skip the tick, so the replicas' clocks and start times may differ.
//
// # Run a job
//
// Connect to Redis, describe each [Job], and call [Scheduler.Run] on every replica:
//
//	leases, err := connect.To("redis:6379")
//	...
//	defer leases.Close()
//	schedule, err := cronjob.Parse("0 3 * * *")
//	...
//	jobs, err := cronjob.New(cronjob.Config{Manager: leases.Manager, Namespace: "billing"}, cronjob.Job{
//		Name:     "invoices",
//		Schedule: schedule,
//		Run: func(ctx context.Context, scheduled time.Time, fence uint64) error {
//			return sendInvoices(ctx, scheduled, fence)
//		},
//	})
//	...
//	return jobs.Run(ctx)
//
// [Parse] reads a Kubernetes CronJob schedule, and [Every] is an interval. You can also write your own [Schedule].
//
// In an operator, call redlockctrl's AddJobs instead: see https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#jobs. With any
// other controller-runtime manager, add the Scheduler as a Runnable, and [Scheduler.Check] as a liveness check. The Scheduler runs on
// leaders and followers alike. Set Config.CanWork to apiwait's check, so that a replica that cannot reach the API server leaves ticks to
// the others.
//
// # Late, failed and interrupted runs
//
// If Redis or all replicas are down at a tick, the tick runs late, within [Job.StartingDeadline]. After that it is reported as missed. A
// run that returns an error or panics has failed, and is retried only with [Job.Retries]. If a run is interrupted, for example by a crash,
// another replica takes the tick over, up to [Job.BackoffLimit] times. See
// https://github.com/ndyakov/go-redlock/blob/main/docs/jobs.md#the-rules.
//
// # Control a job, and read its state
//
// [Scheduler.Suspend], [Scheduler.Resume], [Scheduler.Trigger] and [Scheduler.Stop] act on all replicas, because Redis stores the request.
// The redlock command has subcommands with the same names. [Scheduler.Status] returns the next tick and the last runs, and explains why a
// job is not running as scheduled.
//
// For metrics, such as the time of the last success and the missed ticks, set [Config.Registerer].
//
// # One job for each resource
//
// Jobs can be added and removed while the Scheduler runs. A controller calls [Scheduler.Set] on every replica for each of its resources,
// and [Scheduler.Forget] when a resource is deleted.
//
// [Config.OnChange] tells the controller when to update a resource's status. See
// https://github.com/ndyakov/go-redlock/blob/main/docs/jobs.md#a-cron-controller for a complete controller.
//
// # What is not guaranteed
//
// A tick runs again if the end of its run was not recorded, and a paused process can write after its lease has ended. For an effect
// that must happen exactly once, store the tick and the fencing token in the same transaction as the effect.
// https://github.com/ndyakov/go-redlock/blob/main/docs/jobs.md#limits says what happens when Redis loses data.
//
// # Cost
//
// Between runs, a job has no goroutine and no connection of its own, and normally sends only one read, shortly before its tick. All jobs of
// a Manager share one subscription, which the Manager checks with a PING every two minutes. A Scheduler also sends
// one command a minute, however many jobs it has, to notice that Redis was emptied. Redis keeps each
// job's history, unless the Manager has NoHistory.
package cronjob
