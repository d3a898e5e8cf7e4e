package cronjob

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// Schedule defines the ticks of a job. Use [Parse] or [Every], or write your own.
type Schedule interface {
	// Next returns the first tick after the given time, or the zero Time if there is none. The result must depend only on that time. A job
	// stays idle once its last tick has run or been missed.
	Next(time.Time) time.Time
}

// Every is a Schedule that ticks at an interval. It counts from the first start of the job on any replica, or from a recent
// Job.Since. Restarts, suspensions and triggered runs do not shift the ticks.
type Every time.Duration

// Next implements Schedule.
func (e Every) Next(t time.Time) time.Time { return t.Add(time.Duration(e)) }

// Job is a function and its schedule. Name, Schedule and Run are required. Give all replicas the same Job.
type Job struct {
	// Name identifies the job on all replicas. No election in the same namespace may have this name.
	Name string

	// Schedule defines the ticks. If replicas have different schedules, as during a rollout, the newest applies while a replica has it. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/jobs.md#a-changed-schedule.
	Schedule Schedule

	// TimeZone is the time zone of the Schedule, and of the tick passed to Run. Replicas in different zones have different schedules, so
	// set it if your machines' zones may differ. Default: time.Local. If Go cannot load the zone named by TZ, as in an image without
	// tzdata, time.Local is UTC and the Scheduler logs an error.
	TimeZone *time.Location

	// Run does the work for one tick. scheduled is the tick's time. fence is a fencing token that increases with each run: send it with
	// every write, so that your database can reject late writes from an earlier run.
	//
	// The context ends when the lease is lost (with the cause election.ErrLost), after Scheduler.Stop (with ErrStopped), at the
	// Timeout, and when the TerminationGracePeriod of a stopping replica has passed.
	//
	// A run that returns an error has failed, and the error text is stored in Redis. A panic is a failure too: its stack is logged, and the
	// process continues. But a run is interrupted, not failed, if it returns an error because its replica is stopping or has lost the
	// lease. Retries applies to failed runs, and BackoffLimit to interrupted ones.
	Run func(ctx context.Context, scheduled time.Time, fence uint64) error

	// StartingDeadline is how late a tick may start, for example after an outage. After that, the tick is reported as missed. If several
	// ticks are due, only the latest runs. Raise it if a late run is better than none. The lock delay after a Redis restart does not count.
	// Default: 1h.
	StartingDeadline time.Duration

	// Timeout cancels a run's context after this time. If Run then returns an error, the run has failed. The lease is held until Run has
	// returned, so a run that ignores its context blocks the job: see Scheduler.Check. Default: none.
	Timeout time.Duration

	// BackoffLimit is how many times a tick is taken over after its run was interrupted because its process died, stopped or lost the
	// lease. After that the tick counts as failed. It also counts as failed if its StartingDeadline has passed and a later tick is due.
	//
	// The job itself may be crashing its processes, so takeovers after a crash back off. With the default LeaseDuration, the first comes
	// when the lease has expired, within 30s. The second comes at least 60s after the previous attempt started, and the third at least 120s
	// after it. Default: 3.
	BackoffLimit int

	// AtMostOnce disables takeovers: a tick whose run was interrupted counts as failed. Set it if a second run would do more harm than
	// none. The tick is then lost even if its process dies just after recording the start. AtMostOnce cannot be combined with BackoffLimit
	// or Retries.
	AtMostOnce bool

	// Retries is how many times a failed run is retried, with the same tick, on any replica. When a later tick or a triggered run starts,
	// the remaining retries are dropped. Every failed run is logged and counted, even if a retry succeeds. Default: 0.
	Retries int

	// RetryDelay is the time before the first retry. It doubles with each further retry, up to 32 times this value. Default: 10s.
	RetryDelay time.Duration

	// Spread staggers jobs that share a schedule. It delays every run of this job by a fixed offset, which is less than Spread and derived
	// from the job name. With a Spread of 10m, one 03:00 job may always run at 03:02, and another at 03:07. Run still gets the original
	// tick, and the StartingDeadline counts from the end of the delay. Default: none.
	Spread time.Duration

	// Since is when the job was created, such as its resource's creation time. The job ignores anything that a previous job with this name
	// stored before then, even if no replica saw its deletion. If Since is set, Scheduler.Forget ends the job on all replicas.
	//
	// If a replica first gets the job within the StartingDeadline after Since, the ticks count from Since, so none is lost while the
	// resource propagates. The drawback is that a replica may repeat the latest tick of such a new job if Redis loses the last run and no
	// replica remembers it. Default: none, and the ticks count from when a replica first has the job.
	Since time.Time

	// Suspend makes the job skip its ticks, which do not count as missed. A run in progress finishes normally. Use it to mirror a resource
	// field: unlike Scheduler.Suspend, it needs no Redis call, and Scheduler.Resume does not undo it.
	Suspend bool
}

// Config configures a Scheduler. Only Manager is required.
type Config struct {
	// Manager is the connection to the Redis that all replicas share. Package connect creates one from an address.
	Manager *redlock.Manager

	// Namespace separates the jobs of different programs in one Redis. Pass it to the redlock command as -n. Default: none.
	Namespace string

	// Identity names this replica in a job's run history. Default: the hostname with a random suffix.
	Identity string

	// LeaseDuration is how long a run's lease lasts without renewal. It does not limit the length of a run. A crashed process's run is
	// taken over after this time, and runs pause for the same time after a Redis restart. A lower value shortens both waits, but a Redis
	// outage that lasts two thirds of the LeaseDuration may end a run. Default: 30s.
	LeaseDuration time.Duration

	// TerminationGracePeriod is how long runs may continue after the context of Scheduler.Run has ended. Then their contexts end too,
	// and another replica repeats them. Keep it below the time that the process gets to stop, which is 30s by default in a Pod.
	// Otherwise the process is killed, and the takeover waits until the lease has expired. Default: 20s.
	TerminationGracePeriod time.Duration

	// FenceFloor returns the highest fencing token that your data has accepted from a job. The next token exceeds it, even if Redis
	// has lost its counter. It is called before each attempt to take the job's lease, and the job does not run while it returns an
	// error. Default: none, and only Redis counts.
	FenceFloor func(ctx context.Context, job string) (uint64, error)

	// CanWork checks whether runs can succeed on this replica. While it fails, the replica leaves each run to the others for 30s, or for
	// half the time until the tick would be missed if that is shorter. The replica then starts the run itself, so jobs continue if the
	// check fails everywhere. A replica that stops while the check fails gets no TerminationGracePeriod.
	//
	// It is called before each attempt to start a run, possibly for several jobs at once, and must return when ctx ends. Default: none.
	CanWork func(ctx context.Context) error

	// OnChange is called with the name of a job whose Status may have changed, on any replica: when a run starts or ends, when the job is
	// suspended, resumed, triggered or rescheduled, and when its Problem changes. Use it to wake a reconciler. Calls are made one at a time
	// while Run is active, and never delay a job. Each must return when ctx ends.
	//
	// It can take about a second to notice that a run has started on another replica, and up to a minute to notice an overdue job. A Redis
	// outage between two ticks causes no call. Default: none.
	OnChange func(ctx context.Context, job string)

	// Logger receives failed runs and missed ticks as errors, and each run at level 1. Default: slog's default logger.
	Logger logr.Logger

	// Registerer registers each job's metrics while Run is active.
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operating.md#metrics lists them. Default: no metrics.
	Registerer prometheus.Registerer
}

func (c *Config) complete() error {
	c.Identity = cmp.Or(c.Identity, candidate.DefaultJobIdentity())
	c.LeaseDuration = cmp.Or(c.LeaseDuration, candidate.DefaultJobLeaseDuration)
	c.TerminationGracePeriod = cmp.Or(c.TerminationGracePeriod, 20*time.Second)
	if c.Logger.IsZero() {
		c.Logger = logr.FromSlogHandler(slog.Default().Handler())
	}
	switch _, err := candidate.NewKeys(c.Namespace, "any"); {
	case err != nil:
		return err
	case !isTidy(c.Namespace):
		return invalid("Namespace", strconv.Quote(c.Namespace), "it must be valid UTF-8 without white space around it")
	case c.Manager == nil:
		return invalid("Manager", "nil", "pass the Manager for the Redis that all replicas share")
	case len(c.Identity) > 1024:
		return invalid("Identity", fmt.Sprint(len(c.Identity), " bytes long"), "at most 1024 are stored")
	case c.LeaseDuration < 10*time.Millisecond || c.LeaseDuration > redlock.MaxExpiry:
		return invalid("LeaseDuration", c.LeaseDuration.String(), "it must be from 10ms to 100 years")
	case c.TerminationGracePeriod < 0:
		return invalid("TerminationGracePeriod", c.TerminationGracePeriod.String(), "it must not be negative")
	}
	return nil
}

func (c *Config) settings() runs.Settings {
	return runs.Settings{Manager: c.Manager, Namespace: c.Namespace, Identity: c.Identity, Expiry: c.LeaseDuration, FenceFloor: c.FenceFloor}
}

const maxDelay = 366 * 24 * time.Hour

func (j *Job) complete() error {
	switch _, err := candidate.NewKeys("", j.Name); {
	case err != nil:
		return err
	case !isTidy(j.Name):
		return invalid("Name", strconv.Quote(j.Name), "it must be valid UTF-8 without white space around it")
	case j.Schedule == nil:
		return invalid("Schedule", "nil", "give Every, or the result of Parse")
	case j.Run == nil:
		return invalid("Run", "nil", "set it to the job's function")
	case j.StartingDeadline != 0 && j.StartingDeadline < time.Second:
		return invalid("StartingDeadline", j.StartingDeadline.String(), "it must be at least 1s")
	case j.Timeout != 0 && j.Timeout < time.Millisecond:
		return invalid("Timeout", j.Timeout.String(), "it must be at least 1ms")
	case j.BackoffLimit < 0 || j.BackoffLimit > 0 && j.AtMostOnce:
		return invalid("BackoffLimit", strconv.Itoa(j.BackoffLimit), "give a positive number, or AtMostOnce")
	case j.Retries < 0 || j.Retries > 0 && j.AtMostOnce:
		return invalid("Retries", strconv.Itoa(j.Retries), "give a positive number, or AtMostOnce")
	case j.RetryDelay != 0 && (j.RetryDelay < time.Millisecond || j.RetryDelay > maxDelay):
		return invalid("RetryDelay", j.RetryDelay.String(), "it must be from 1ms to a year")
	case j.Spread < 0 || j.Spread > maxDelay:
		return invalid("Spread", j.Spread.String(), "it must be from 0 to a year")
	}
	j.RetryDelay = cmp.Or(j.RetryDelay, 10*time.Second)
	j.TimeZone, j.StartingDeadline = cmp.Or(j.TimeZone, time.Local), cmp.Or(j.StartingDeadline, time.Hour)
	if !j.AtMostOnce {
		j.BackoffLimit = cmp.Or(j.BackoffLimit, 3)
	}
	first := j.Schedule.Next(time.Now().Round(0).In(j.TimeZone))
	if second := j.Schedule.Next(first); !first.IsZero() && !second.IsZero() && second.Sub(first) < time.Millisecond {
		return invalid("Schedule", fmt.Sprintf("%T(%[1]v)", j.Schedule), "its ticks must be at least a millisecond apart")
	}
	return nil
}

func isTidy(name string) bool { return strings.TrimSpace(name) == name && utf8.ValidString(name) }

func invalid(field, value, remedy string) error {
	return fmt.Errorf("%s is %s: %s", field, value, remedy)
}
