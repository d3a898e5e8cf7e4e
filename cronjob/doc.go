// Package cronjob runs scheduled jobs on one of several replicas, once for each tick, through deployments and outages.
//
// A tick is a time at which a job is due, such as 03:00 today. A run is one call of the job's function. Every replica has a
// [Scheduler] with the same jobs, and no replica leads. The one whose clock reaches a tick first takes the job's lease in Redis, and
// records its run there. The others find that record and skip the tick, so the clocks and start times of the replicas may differ.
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
// [Parse] reads the schedule of a Kubernetes CronJob, and [Every] is an interval. You can also write your own [Schedule].
//
// In an operator, call AddJobs of package redlockctrl instead: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#jobs. With any other controller-runtime manager, add the Scheduler as
// a Runnable, and [Scheduler.Check] as a liveness check. It runs on every replica, whether or not that leads. Give Config.CanWork the
// check of package apiwait, so that a replica without the API server leaves ticks to the others.
//
// # Late, failed and interrupted runs
//
// If no replica or no Redis is there at a tick, the tick runs late, within the job's StartingDeadline. After that it is reported as
// missed. A run that returns an error or panics has failed, and is repeated only if the job has Retries. A run is interrupted if its
// process dies, or if it returns an error because its replica is stopping or has lost the lease. Another replica then takes the tick
// over, up to BackoffLimit times.
//
//	job := cronjob.Job{
//		Name:             "backup",
//		Schedule:         cronjob.Every(6 * time.Hour),
//		Run:              backUp,
//		StartingDeadline: 5 * time.Hour,    // better late than never
//		Timeout:          30 * time.Minute, // then the context of the run ends
//		Retries:          3,                // after 10s, 20s and 40s
//	}
//
// # Control a job, and read its state
//
// [Scheduler.Suspend], [Scheduler.Resume], [Scheduler.Trigger] and [Scheduler.Stop] act on all replicas, because Redis keeps the
// request. The command redlock has subcommands with the same names. [Scheduler.Status] returns the next tick and the last runs, and
// says why a job does not run as scheduled:
//
//	status, err := jobs.Status(ctx, "invoices")
//	if err == nil && status.Problem != "" {
//		log.Print("invoices: ", status.Problem)
//	}
//
// For metrics, such as the time of the last success and the missed ticks, set [Config.Registerer].
//
// # One job for each resource
//
// Jobs can come and go while the Scheduler runs. A controller calls [Scheduler.Set] on every replica for each of its resources, and
// [Scheduler.Forget] when a resource is deleted:
//
//	if isDeleted {
//		return jobs.Forget(ctx, job.Name) // after an error, reconcile again
//	}
//	job.Since = resource.CreationTimestamp.Time
//	return jobs.Set(job)
//
// [Config.OnChange] tells the controller when to write the status of a resource again. examples/cron is a complete controller.
//
// # What is not guaranteed
//
// A tick runs again if the end of its run was not recorded, and a paused process can write after its lease has ended. For an effect
// that must happen exactly once, store the tick and the fencing token in the same transaction as the effect.
// https://github.com/ndyakov/go-redlock/blob/main/docs/jobs.md#limits says what happens when Redis loses data.
//
// # Cost
//
// Between its runs a job has no goroutine and no connection of its own, and normally sends only one read, shortly before its tick. All
// jobs of a Manager listen on one subscription, which the Manager checks with a PING every two minutes. Redis keeps the history of each
// job, unless the Manager has NoHistory.
package cronjob
